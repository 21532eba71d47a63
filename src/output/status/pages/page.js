// Refreshes the page in place, copies commands to the clipboard and shows the slots under the mouse pointer. Optional: the
// page can be read without it.
"use strict";
document.documentElement.classList.add("js");
const main = document.getElementById("main");
const freshness = document.getElementById("freshness");
const refreshSeconds = Number(main.dataset.refresh);

/** Milliseconds after a press in which nothing on the page moves, so that the click ends on the element where it began. */
const CLICK_MS = 600;
let pressedAt = -CLICK_MS;
document.addEventListener("pointerdown", () => (pressedAt = performance.now()));
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** Whether one node is the newer state of the other. */
const isSame = (old, fresh) => old.nodeName === fresh.nodeName && old.id === fresh.id;

/** Whether an element shows something of the user: selected text that may be about to be copied, or the result of an action. */
function isInUse(old, fresh) {
  if (old.dataset.copy) return old.dataset.copy === fresh.dataset.copy;
  const selection = document.getSelection();
  return old.id === "slot-info" || (old.parentNode === main && !selection.isCollapsed && selection.containsNode(old, true));
}

/** Changes a node in place. Its elements stay, and with them clicks under way, the focus, unfolded details and scroll positions. */
function updateNode(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old.nodeType === Node.TEXT_NODE) return void (old.data = fresh.data);
  if (isInUse(old, fresh)) return;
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

/** Shows a newly received page. */
function updatePage(text) {
  const page = new DOMParser().parseFromString(text, "text/html");
  updateChildren(main, page.getElementById("main"));
  document.title = page.title;
  document.querySelector("link[rel=icon]").href = page.querySelector("link[rel=icon]").href;
}

/** Shows a warning in the header that the page is out of date; an empty text removes it. */
function showFreshness(text) {
  if (freshness.textContent !== text) freshness.textContent = text;
  freshness.classList.toggle("bad", text !== "");
}

let lastRefresh = new Date();
async function refresh() {
  if (document.hidden) return;
  try {
    const response = await fetch(location.pathname + location.search, { headers: { accept: "text/html" }, signal: AbortSignal.timeout(10000) });
    if (!response.ok) throw new Error("HTTP status " + response.status);
    const text = await response.text();
    while (performance.now() - pressedAt < CLICK_MS) await sleep(CLICK_MS / 4);
    updatePage(text);
    lastRefresh = new Date();
    showFreshness("");
  } catch (error) {
    showFreshness("Not refreshed since " + lastRefresh.toLocaleTimeString() + ": " + error.message);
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

document.addEventListener("pointerover", (event) => {
  const tooltip = event.target.closest?.(".map path")?.querySelector("title");
  const info = document.getElementById("slot-info");
  if (tooltip && info) info.textContent = tooltip.textContent;
});

/** Unfolds the details around the element that the URL fragment names, and scrolls to it. */
function unfoldTarget() {
  const target = location.hash && document.getElementById(location.hash.slice(1));
  for (let details = target && target.closest("details"); details; details = details.parentElement.closest("details")) details.open = true;
  if (target) target.scrollIntoView();
}
addEventListener("hashchange", unfoldTarget);
unfoldTarget();
