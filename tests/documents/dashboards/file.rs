//! Reads a dashboard file and writes it in normalised form.

use std::fs;
use std::iter::once;
use std::path::Path;
use std::sync::LazyLock;

use redis_cluster_exporter::checks::CHECKS;
use serde_json::{Map, Value, json};

/// Longest line of a normalised file; a value without parts may be longer. Long lines and little indentation keep the files
/// small enough for Kubernetes.
const MAX_WIDTH: usize = 400;

/// Keys that are written first, in this order; the others follow in alphabetical order.
const FIRST_KEYS: [&str; 9] = ["id", "uid", "name", "refId", "type", "title", "label", "description", "expr"];

/// Name of the column with the summary of a check.
const SUMMARY_COLUMN: &str = "Problem";

/// One of `dashboards/*.json`.
pub(crate) struct Dashboard {
    /// File name without its ending.
    pub(crate) name: &'static str,
    /// Its content.
    pub(crate) json: Value,
}

/// All dashboards. They are read once, because `UPDATE=1` writes the files while other tests run.
pub(crate) fn all_dashboards() -> &'static [Dashboard] {
    static ALL: LazyLock<[Dashboard; 3]> =
        LazyLock::new(|| ["fleet", "cluster", "node"].map(Dashboard::read));
    &*ALL
}

impl Dashboard {
    fn read(name: &'static str) -> Self {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(path(name));
        let text = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let json = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{name}: {error}"));
        Self { name, json }
    }

    /// All panels, with rows and the content of closed rows, in the order of the file.
    pub(crate) fn all_panels(&self) -> Vec<Panel<'_>> {
        let panels =
            list(&self.json["panels"]).iter().flat_map(|panel| once(panel).chain(list(&panel["panels"])));
        panels.map(|json| Panel { dashboard: self.name, json }).collect()
    }

    /// Panels that show data.
    pub(crate) fn data_panels(&self) -> Vec<Panel<'_>> {
        self.all_panels().into_iter().filter(|panel| panel.panel_type() != "row").collect()
    }

    /// Template variables.
    pub(crate) fn variables(&self) -> &[Value] {
        list(&self.json["templating"]["list"])
    }

    /// The operator with which queries must match a variable. A variable with a single value needs `=`: Grafana escapes
    /// regular expressions only where several values can be chosen, and `[::1]:6379` is not a regular expression that
    /// matches itself.
    pub(crate) fn operator(&self, variable: &str) -> &'static str {
        if variable == "job" || (variable.starts_with("redis_") && self.name == "fleet") { "=~" } else { "=" }
    }

    /// Annotations.
    pub(crate) fn annotations(&self) -> &[Value] {
        list(&self.json["annotations"]["list"])
    }

    /// Queries of panels and annotations, each with its location.
    pub(crate) fn queries(&self) -> Vec<(String, String)> {
        let of_panels = self.data_panels().into_iter().flat_map(|panel| {
            let at = panel.location();
            let targets = panel.targets().iter();
            targets.map(move |target| (format!("{at} {}", text(&target["refId"])), text(&target["expr"])))
        });
        let of_annotations = self.annotations().iter().map(|annotation| {
            (format!("{}: annotation {}", self.name, text(&annotation["name"])), text(&annotation["expr"]))
        });
        of_panels.chain(of_annotations).map(|(at, expr)| (at, expr.replace("$objective", "99.9"))).collect()
    }

    /// Returns the dashboard with the current summaries of all checks.
    pub(crate) fn with_summaries(&self) -> Self {
        let words: Map<String, Value> = (CHECKS.iter().enumerate())
            .map(|(index, check)| (check.code.to_owned(), json!({"index": index, "text": check.summary})))
            .collect();
        let words = json!([{"type": "value", "options": words}]);
        let mut json = self.json.clone();
        for panel in json["panels"].as_array_mut().into_iter().flatten() {
            let overrides = panel.pointer_mut("/fieldConfig/overrides").and_then(Value::as_array_mut);
            let of_words = |over: &&mut Value| over["matcher"]["options"] == SUMMARY_COLUMN;
            for over in overrides.into_iter().flatten().filter(of_words) {
                let properties = over["properties"].as_array_mut().into_iter().flatten();
                for property in properties.filter(|property| property["id"] == "mappings") {
                    property["value"] = words.clone();
                }
            }
        }
        Self { name: self.name, json }
    }

    /// The normalised text of the file.
    pub(crate) fn to_normalised_text(&self) -> String {
        let mut out = String::new();
        write(&self.json, 0, 0, &mut out);
        out + "\n"
    }
}

/// Path of a dashboard's file in the repository.
pub(crate) fn path(name: &str) -> String {
    format!("dashboards/{name}.json")
}

/// One panel.
#[derive(Clone, Copy)]
pub(crate) struct Panel<'a> {
    dashboard: &'static str,
    /// Its content.
    pub(crate) json: &'a Value,
}

impl<'a> Panel<'a> {
    /// Its location, for messages.
    pub(crate) fn location(self) -> String {
        format!("{}: {}", self.dashboard, self.title())
    }

    /// `type`
    pub(crate) fn panel_type(self) -> &'a str {
        text(&self.json["type"])
    }

    /// `title`
    pub(crate) fn title(self) -> &'a str {
        text(&self.json["title"])
    }

    /// `description`
    pub(crate) fn description(self) -> &'a str {
        text(&self.json["description"])
    }

    /// Its queries.
    pub(crate) fn targets(self) -> &'a [Value] {
        list(&self.json["targets"])
    }

    /// Overrides of single columns or series: property and value.
    pub(crate) fn overrides(self) -> impl Iterator<Item = (&'a str, &'a Value)> {
        let overrides = list(&self.json["fieldConfig"]["overrides"]).iter();
        overrides
            .flat_map(|over| list(&over["properties"]))
            .map(|property| (text(&property["id"]), &property["value"]))
    }

    /// Every value of an option: the default and those of single columns.
    pub(crate) fn options(self, name: &str) -> Vec<&'a Value> {
        let default = &self.json["fieldConfig"]["defaults"][name];
        let of_columns = self.overrides().filter(|(id, _)| *id == name).map(|(_, value)| value);
        Some(default).into_iter().filter(|value| !value.is_null()).chain(of_columns).collect()
    }

    /// Codes of the checks whose runbooks it links to.
    pub(crate) fn checks(self) -> Vec<&'a str> {
        let links = list(&self.json["links"]).iter();
        links.filter_map(|link| text(&link["title"]).strip_prefix("Runbook: ")).collect()
    }
}

/// The items of a list; none for any other value.
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A text; empty for any other value.
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Writes a value on one line if it is short enough. `used` is the length of what is already on that line.
fn write(value: &Value, indent: usize, used: usize, out: &mut String) {
    let line = on_one_line(value);
    if indent + used + line.chars().count() < MAX_WIDTH {
        out.push_str(&line);
        return;
    }
    let (open, items, close): (_, Vec<(String, &Value)>, _) = match value {
        Value::Array(list) => ('[', list.iter().map(|item| (String::new(), item)).collect(), ']'),
        Value::Object(map) => ('{', sorted(map), '}'),
        _ => return out.push_str(&line),
    };
    out.push(open);
    let inner = indent + 1;
    let last = items.len().saturating_sub(1);
    for (at, (key, item)) in items.into_iter().enumerate() {
        out.push_str(&format!("\n{:inner$}{key}", ""));
        write(item, inner, key.chars().count() + 1, out);
        if at < last {
            out.push(',');
        }
    }
    out.push_str(&format!("\n{:indent$}{close}", ""));
}

/// The members of an object, each with its key as text.
fn sorted(map: &Map<String, Value>) -> Vec<(String, &Value)> {
    let mut members: Vec<_> = map.iter().collect();
    let rank = |key: &str| FIRST_KEYS.iter().position(|first| *first == key).unwrap_or(FIRST_KEYS.len());
    members.sort_by_key(|(key, _)| (rank(key), key.as_str()));
    members.into_iter().map(|(key, value)| (format!("{}: ", Value::from(key.as_str())), value)).collect()
}

fn on_one_line(value: &Value) -> String {
    match value {
        Value::Array(list) => format!("[{}]", list.iter().map(on_one_line).collect::<Vec<_>>().join(", ")),
        Value::Object(map) => {
            let members = sorted(map).into_iter().map(|(key, value)| key + &on_one_line(value));
            format!("{{{}}}", members.collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}

#[test]
fn writes_short_values_on_one_line() {
    let long = "x".repeat(MAX_WIDTH);
    let json = json!({"b": [1, {"value": null, "color": "red"}], "title": "t", "a": [long, 0.5]});
    let dashboard = Dashboard { name: "test", json };
    let expected = format!(
        "{{\n \"title\": \"t\",\n \"a\": [\n  \"{long}\",\n  0.5\n ],\n \
         \"b\": [1, {{\"color\": \"red\", \"value\": null}}]\n}}\n"
    );
    assert_eq!(dashboard.to_normalised_text(), expected);
}
