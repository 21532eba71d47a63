//! The types and builder methods with which the dashboards define their sections and panels.

use super::queries::add_names;
use super::style::{Style, TEXT, find_check_of_limit, find_color};

/// A group of panels below a title. A section with an empty title has no heading row.
pub(super) struct Section {
    pub(super) title: &'static str,
    pub(super) is_closed: bool,
    pub(super) panels: Vec<Panel>,
}

impl Section {
    pub(super) fn open(title: &'static str, panels: Vec<Panel>) -> Self {
        Self { title, is_closed: false, panels }
    }

    pub(super) fn closed(title: &'static str, panels: Vec<Panel>) -> Self {
        Self { title, is_closed: true, panels }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PanelKind {
    Tile,
    Graph,
    Timeline,
    Table,
}

/// How the series of a query differ from the others of its panel.
#[derive(Clone, Copy)]
pub(super) enum Look {
    Plain,
    /// A dashed line of this colour, which the legend leaves out.
    Line(&'static str),
    /// A thin line, for a series that only gives the context of the others.
    Thin,
    Dots,
    Bars,
    /// The series has a style of its own, such as another unit.
    Styled(Style),
    /// A tile that shows its legend in place of its value.
    Legend,
}

pub(super) struct Query {
    pub(super) legend: String,
    pub(super) text: String,
    pub(super) look: Look,
}

pub(super) enum ColumnSource {
    Label(&'static str),
    /// The values of the query with this index.
    Query(usize),
}

pub(super) struct Column {
    pub(super) title: &'static str,
    /// The width in pixels. Columns with 0 share the remaining width.
    pub(super) width: u16,
    pub(super) style: Style,
    pub(super) source: ColumnSource,
}

pub(super) struct Panel {
    pub(super) kind: PanelKind,
    pub(super) title: &'static str,
    pub(super) description: String,
    pub(super) style: Style,
    /// The width in cells of Grafana's grid.
    pub(super) width: usize,
    pub(super) height: usize,
    pub(super) queries: Vec<Query>,
    pub(super) columns: Vec<Column>,
    pub(super) order: &'static [&'static str],
    pub(super) runbooks: Vec<&'static str>,
    pub(super) if_empty: &'static str,
    pub(super) is_low_bad: bool,
    pub(super) has_last_value: bool,
}

/// Creates a panel that shows the present value.
pub(super) fn tile(title: &'static str, style: Style) -> Panel {
    Panel { kind: PanelKind::Tile, width: 4, height: 3, ..graph(title, style) }
}

/// Creates a panel that shows values over time.
pub(super) fn graph(title: &'static str, style: Style) -> Panel {
    Panel {
        kind: PanelKind::Graph,
        title,
        description: String::new(),
        style,
        width: 8,
        height: 9,
        queries: Vec::new(),
        columns: Vec::new(),
        order: &[],
        runbooks: Vec::new(),
        if_empty: "unknown",
        is_low_bad: false,
        has_last_value: true,
    }
}

/// Creates a panel that shows states over time.
pub(super) fn timeline(title: &'static str, style: Style) -> Panel {
    Panel { kind: PanelKind::Timeline, ..graph(title, style) }
}

/// Creates a table that joins the results of its queries by their common labels.
pub(super) fn table(title: &'static str, height: usize) -> Panel {
    Panel { kind: PanelKind::Table, width: 24, height, ..graph(title, TEXT) }
}

impl Panel {
    /// Sets the description, in Markdown.
    pub(super) fn about(mut self, text: &str) -> Self {
        self.description.insert_str(0, text);
        self
    }

    pub(super) fn width(self, width: usize) -> Self {
        Self { width, ..self }
    }

    pub(super) fn height(self, height: usize) -> Self {
        Self { height, ..self }
    }

    /// Links to the runbooks of these checks.
    pub(super) fn runbooks(mut self, codes: &[&'static str]) -> Self {
        self.runbooks.extend(codes);
        self
    }

    /// Sets the text that is shown without any data.
    pub(super) fn if_empty(self, if_empty: &'static str) -> Self {
        Self { if_empty, ..self }
    }

    /// Lists the lowest series first in the legend.
    pub(super) fn lowest_first(self) -> Self {
        Self { is_low_bad: true, ..self }
    }

    /// Leaves the last value out of the legend, for series that end in normal operation. Grafana would show it long after their end.
    pub(super) fn without_last_value(self) -> Self {
        Self { has_last_value: false, ..self }
    }

    /// Adds a query without a legend.
    pub(super) fn query(self, query: impl Into<String>) -> Self {
        self.series("", query)
    }

    pub(super) fn series(self, legend: &str, query: impl Into<String>) -> Self {
        self.series_as(Look::Plain, legend, query)
    }

    pub(super) fn series_as(mut self, look: Look, legend: &str, query: impl Into<String>) -> Self {
        self.queries.push(Query { legend: legend.to_owned(), text: query.into(), look });
        self
    }

    /// Adds a query that returns one series for each node. The legend shows the names of the nodes.
    pub(super) fn nodes(self, query: impl AsRef<str>) -> Self {
        self.series("{{name}}", add_names(query))
    }

    /// Draws the configured limit `key` as a line, from `rediscluster_limit`, and links to the runbook of the check that uses it.
    pub(super) fn limit(mut self, key: &'static str) -> Self {
        self.description += &format!(" The {} line is `{key}`.", find_color(key));
        self.runbooks.push(find_check_of_limit(key).code);
        self.series_as(Look::Line(find_color(key)), key, format!("min(@limit{{key=\"{key}\"}})"))
    }

    /// Adds a table column that shows the values of a label, from whichever query has it.
    pub(super) fn label(
        mut self,
        title: &'static str,
        width: u16,
        style: Style,
        label: &'static str,
    ) -> Self {
        self.columns.push(Column { title, width, style, source: ColumnSource::Label(label) });
        self
    }

    /// Adds a column with the values of a query.
    pub(super) fn column(
        mut self,
        title: &'static str,
        width: u16,
        style: Style,
        query: impl Into<String>,
    ) -> Self {
        self.columns.push(Column { title, width, style, source: ColumnSource::Query(self.queries.len()) });
        self.query(query)
    }

    /// Sorts the rows by these columns; a `-` before a title reverses its order. The label `position` orders equal rows.
    pub(super) fn sort_by(self, order: &'static [&'static str]) -> Self {
        Self { order, ..self }
    }
}
