//! Generates `dashboards/*.json`. The modules `fleet`, `cluster` and `node` list the panels, and the others turn them into Grafana's JSON.
//!
//! A query only combines and prints. If a panel needs a judgement, export it in `src/output/metrics/overview.rs`.

mod cluster;
mod cluster_details;
mod cluster_load;
mod cluster_state;
mod fleet;
mod header;
mod node;
mod node_details;
mod panel;
mod panel_json;
mod queries;
mod shared_panels;
mod style;
mod watched_keys;

use itertools::Itertools;
use serde_json::{Value, json};

use panel::{Panel, Section};
use queries::DashboardScope;

const GRID_WIDTH: usize = 24;

/// The longest JSON array or object, in bytes, that is written on one line. With one line for every value, the dashboards would be too
/// large for a ConfigMap.
const MAX_LINE_LENGTH: usize = 200;

pub(crate) fn generate_fleet() -> String {
    generate_dashboard(DashboardScope::Fleet, &fleet::list_sections())
}

pub(crate) fn generate_cluster() -> String {
    generate_dashboard(DashboardScope::Cluster, &cluster::list_sections())
}

pub(crate) fn generate_node() -> String {
    generate_dashboard(DashboardScope::Node, &node::list_sections())
}

fn generate_dashboard(scope: DashboardScope, sections: &[Section]) -> String {
    let mut dashboard = header::build_header(scope);
    dashboard["panels"] = place_sections(sections, scope).into();
    format_json(&dashboard, "\n") + "\n"
}

fn place_sections(sections: &[Section], scope: DashboardScope) -> Vec<Value> {
    let mut placed = Vec::new();
    let mut id = 1;
    let mut y = 0;

    for Section { title, is_closed, panels } in sections {
        let mut row = json!({ "id": id, "type": "row", "title": title, "collapsed": is_closed, "panels": [],
            "gridPos": { "x": 0, "y": y, "w": GRID_WIDTH, "h": 1 } });
        let has_title = !title.is_empty();
        if has_title {
            y += 1;
        }

        let (content, end) = place_panels(panels, scope, id + 1, y);
        id += 1 + panels.len();

        if *is_closed {
            row["panels"] = content.into();
            placed.push(row);
        } else {
            if has_title {
                placed.push(row);
            }
            placed.extend(content);
            y = end;
        }
    }

    placed
}

/// Places panels from left to right, starting at the height `y`, and widens the panels of a line that is not full. Returns their JSON,
/// and the `y` below the last line.
fn place_panels(
    panels: &[Panel],
    scope: DashboardScope,
    first_id: usize,
    mut y: usize,
) -> (Vec<Value>, usize) {
    let mut placed = Vec::new();
    for of_one_size in panels.chunk_by(|left, right| (left.width, left.height) == (right.width, right.height))
    {
        for line in of_one_size.chunks(GRID_WIDTH / of_one_size[0].width) {
            let mut x = 0;
            for (panel, width) in line.iter().zip(share_width(line)) {
                let mut json = panel_json::build_panel(panel, scope);
                json["id"] = (first_id + placed.len()).into();
                json["gridPos"] = json!({ "x": x, "y": y, "w": width, "h": panel.height });
                placed.push(json);
                x += width;
            }
            y += line[0].height;
        }
    }

    (placed, y)
}

/// Divides the grid among the panels of a line. The longest titles get the cells that remain.
fn share_width(line: &[Panel]) -> Vec<usize> {
    let mut widths = vec![GRID_WIDTH / line.len(); line.len()];
    let by_title = (0..line.len()).sorted_by_key(|index| line[*index].title.len());
    for index in by_title.rev().take(GRID_WIDTH % line.len()) {
        widths[index] += 1;
    }
    widths
}

/// Formats JSON with short arrays and objects on one line, and with the key `title` first. `new_line` is a line break followed by the
/// current indentation.
fn format_json(value: &Value, new_line: &str) -> String {
    let line = value.to_string();
    let inner = format!("{new_line} ");
    let (open, close, mut items) = match value {
        _ if line.len() <= MAX_LINE_LENGTH => return line,
        Value::Array(items) => ('[', ']', Vec::from_iter(items.iter().map(|item| format_json(item, &inner)))),
        Value::Object(keys) => (
            '{',
            '}',
            keys.iter().map(|(key, it)| format!("{}: {}", json!(key), format_json(it, &inner))).collect(),
        ),
        _ => return line,
    };

    items.sort_by_key(|item| !item.starts_with("\"title\":"));
    format!("{open}{inner}{}{new_line}{close}", items.join(&format!(",{inner}")))
}
