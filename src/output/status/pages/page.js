// Refreshes the page in place, copies commands to the clipboard and shows the slots under the mouse pointer. Optional: the
// page can be read without it.
"use strict";
document.documentElement.classList.add("js");
const main = document.getElementById("main");
const freshness = document.getElementById("freshness");
const icon = document.querySelector("link[rel=icon]");
const refreshSeconds = Number(main.dataset.refresh);

/** Milliseconds after a press in which nothing on the page moves, so that the click ends on the element where it began. */
const CLICK_MS = 600;
let pressedAt = -CLICK_MS;
document.addEventListener("pointerdown", () => (pressedAt = performance.now()));
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** Whether one node is the newer state of the other. */
const isSame = (old, fresh) => old.nodeName === fresh.nodeName && old.id === fresh.id;

/** Changes a text. A selected part of it stays selected if the new text has that part, too. */
function updateText(node, text) {
  const selection = document.getSelection();
  const selected = selection.anchorNode === node && selection.focusNode === node ? selection.toString() : "";
  node.data = text;
  const start = text.indexOf(selected);
  if (selected && start >= 0) selection.setBaseAndExtent(node, start, node, start + selected.length);
}

/** Changes a node in place. Its elements stay, and with them clicks under way, the focus, unfolded details and scroll positions. */
function updateNode(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old.nodeType === Node.TEXT_NODE) return updateText(old, fresh.data);
  // A copy button keeps its label "Copied".
  if (old.dataset.copy && old.dataset.copy === fresh.dataset.copy) return;
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (name === "open" || value === old.getAttribute(name)) continue;
    if (value === null) old.removeAttribute(name);
    else old.setAttribute(name, value);
  }
  updateChildren(old, fresh);
}

function updateChildren(old, fresh) {
  const ids = new Set([...fresh.children].map((child) => child.id));
  for (const child of [...old.children]) if (child.id && !ids.has(child.id)) child.remove();
  const unused = [...old.childNodes];
  for (const child of [...fresh.childNodes]) {
    const index = unused.findIndex((node) => isSame(node, child));
    const node = index < 0 ? child : unused.splice(index, 1)[0];
    if (index !== 0) old.insertBefore(node, unused[0] ?? null);
    if (index >= 0) updateNode(node, child);
  }
  for (const node of unused) node.remove();
}

const listUnfolded = (page) => [...page.querySelectorAll("details[id][open]")].map((details) => details.id);

/** The ids of the details that the exporter has last sent unfolded. The reader may have folded them since. */
let sentUnfolded = listUnfolded(document);

/** Shows a newly received page. Details that begin to need attention unfold once, and nothing folds. */
function updatePage(text) {
  const page = new DOMParser().parseFromString(text, "text/html");
  const unfolded = listUnfolded(page);
  updateChildren(main, page.getElementById("main"));
  for (const id of unfolded) if (!sentUnfolded.includes(id)) document.getElementById(id).open = true;
  sentUnfolded = unfolded;

  showSlots(document.querySelector(".map path:hover"));
  document.title = page.title;
  icon.href = page.querySelector("link[rel=icon]").href;
}

/** Formats a time in RFC 3339 as `2026-11-22 17:51:29 UTC`. */
const formatTime = (time) => time.slice(0, 19).replace("T", " ") + " UTC";

/** Makes all verdicts unknown, and replaces the ages by times. The next received page undoes that. */
function markAsOutdated() {
  if (!main.querySelector(".verdict")) return;
  const name = document.querySelector("header nav > :last-child").textContent;
  const colour = getComputedStyle(main).getPropertyValue("--unknown");
  document.title = "unknown · " + name;
  icon.href = icon.href.replace(/%23\w{6}/, encodeURIComponent(colour));

  for (const badge of main.querySelectorAll("h1 > .badge, .clusters td > .badge")) {
    badge.className = "badge unknown";
    badge.textContent = "unknown";
  }
  for (const age of main.querySelectorAll("time.ago")) age.textContent = formatTime(age.dateTime);

  const heading = main.querySelector("h1");
  const remark = document.createElement("p");
  remark.id = "last-known";
  remark.textContent = "The rest of this page is the last known state.";
  heading.replaceChildren(heading.querySelector(".badge"), " " + name);
  heading.after(remark);
  heading.closest(".verdict").className = "verdict unknown";
}

let lastRefresh = new Date();

/** Shows a warning that the page is out of date, with its reason. */
function showFailure(reason) {
  if (!document.getElementById("last-known")) markAsOutdated();
  const warning = `Not refreshed since ${formatTime(lastRefresh.toISOString())}: the exporter ${reason}.`;
  if (freshness.textContent !== warning) freshness.textContent = warning;
}

/** Loads the page again. A hidden tab does that, too, because its title and its icon show the verdict. */
async function refresh() {
  try {
    // The origin lacks a `user:password@` of the address, with which `fetch` would fail. The browser still sends that login.
    const response = await fetch(location.origin + location.pathname + location.search, { headers: { accept: "text/html" }, signal: AbortSignal.timeout(10000) });
    if (!response.ok) return showFailure("replies with HTTP status " + response.status);
    const text = await response.text();
    while (performance.now() - pressedAt < CLICK_MS) await sleep(CLICK_MS / 4);
    updatePage(text);
    lastRefresh = new Date();
    freshness.textContent = "";
  } catch {
    showFailure("does not reply");
  }
}

if (refreshSeconds > 0) {
  (async () => {
    for (;;) {
      await sleep(refreshSeconds * 1000);
      await refresh();
    }
  })();
  document.addEventListener("visibilitychange", refresh);
}

/** Copies a text. Browsers offer `navigator.clipboard` only over HTTPS and on localhost; `execCommand` works everywhere. */
async function copy(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const area = document.body.appendChild(document.createElement("textarea"));
  area.value = text;
  area.select();
  const copied = document.execCommand("copy");
  area.remove();
  if (!copied) throw new Error("copying failed");
}

document.addEventListener("click", async (event) => {
  const button = event.target.closest("button[data-copy]");
  if (!button) return;
  const label = button.firstChild;
  try {
    await copy(button.dataset.copy);
    label.data = "Copied";
  } catch {
    label.data = "Select manually";
  }
  button.focus();
  setTimeout(() => (label.data = "Copy"), 2000);
});

/** Names the slots of an area of the map below the map. */
function showSlots(area) {
  const tooltip = area?.querySelector("title");
  const info = document.getElementById("slot-info");
  if (tooltip && info) info.textContent = tooltip.textContent;
}
document.addEventListener("pointerover", (event) => showSlots(event.target.closest?.(".map path")));

/** Unfolds the details around the element that the URL fragment names, and scrolls to it. */
function unfoldTarget() {
  const target = location.hash && document.getElementById(location.hash.slice(1));
  for (let details = target && target.closest("details"); details; details = details.parentElement.closest("details")) details.open = true;
  if (target) target.scrollIntoView();
}
addEventListener("hashchange", unfoldTarget);
unfoldTarget();
