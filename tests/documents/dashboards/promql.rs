//! Parses enough of PromQL to find the selectors of a query with their matchers, ranges and functions. Only Prometheus
//! itself can check that a query is valid.

/// Keywords; any other word that stands alone must be a label.
const KEYWORDS: [&str; 7] = ["and", "or", "unless", "on", "bool", "ignoring", "group_left"];

/// A vector selector.
#[derive(Debug, PartialEq)]
pub(crate) struct Selector {
    /// Name of the metric.
    pub(crate) metric: String,
    /// Label, operator, value.
    pub(crate) matchers: Vec<(String, String, String)>,
    /// The text in square brackets after it.
    pub(crate) range: Option<String>,
    /// The innermost function or aggregation around it.
    pub(crate) function: String,
    /// The innermost aggregation around it.
    pub(crate) aggregation: Option<&'static str>,
}

/// The parts of a query that tests check.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Query {
    /// In the order of the text.
    pub(crate) selectors: Vec<Selector>,
    /// Words that are neither keyword, function nor metric: names of labels.
    pub(crate) labels: Vec<String>,
}

impl Query {
    /// Parses a query; the error contains the part that is not understood.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let mut reader =
            Parser { rest: text, query: Self::default(), calls: Vec::new(), pending_aggregation: None };

        loop {
            let has_more = reader.parse_token()?;
            if !has_more {
                return Ok(reader.query);
            }
        }
    }
}

struct Parser<'a> {
    rest: &'a str,
    query: Query,
    /// The function or aggregation of each open parenthesis.
    calls: Vec<&'a str>,
    /// An aggregation with its labels before the parenthesis, which has not come yet.
    pending_aggregation: Option<&'static str>,
}

impl<'a> Parser<'a> {
    /// Parses the next token; returns false at the end.
    fn parse_token(&mut self) -> Result<bool, String> {
        self.rest = self.rest.trim_start();
        let Some(first) = self.rest.chars().next() else { return Ok(false) };

        if first.is_ascii_alphabetic() || first == '_' {
            let word = self.take_while(|c| c.is_ascii_alphanumeric() || c == '_' || c == ':');
            self.parse_word(word)?;
        } else if first.is_ascii_digit() {
            let number = self.take_while(|c| c.is_ascii_alphanumeric() || c == '.');
            number.parse::<f64>().map_err(|_| format!("not a number: {number}"))?;
        } else if first == '"' {
            self.parse_string()?;
        } else if first == '[' {
            // The range of a subquery.
            self.parse_range()?;
        } else {
            self.rest = self.rest.get(first.len_utf8()..).unwrap_or_default();
            match first {
                '(' => self.calls.push(self.pending_aggregation.take().unwrap_or_default()),
                ')' => drop(self.calls.pop().ok_or("an unmatched closing parenthesis")?),
                _ => {}
            }
        }
        Ok(true)
    }

    fn parse_word(&mut self, word: &'a str) -> Result<(), String> {
        let next = self.rest.trim_start().chars().next();
        if next == Some('{') {
            let matchers = self.parse_matchers()?;
            let function = self.calls.last().copied().unwrap_or_default().to_owned();
            let aggregation = self.calls.iter().rev().find_map(|call| aggregation(call));
            let range = if self.rest.starts_with('[') { Some(self.parse_range()?) } else { None };

            let metric = word.to_owned();
            self.query.selectors.push(Selector { metric, matchers, range, function, aggregation });
        } else if word == "offset" {
            self.rest = self.rest.trim_start();
            self.take_while(|c| c.is_ascii_alphanumeric() || "$_-".contains(c));
        } else if word == "by" || word == "without" {
            // Skips the labels, so that the next parenthesis is that of the aggregation.
            let (labels, rest) = self.rest.split_once(')').ok_or("by without labels")?;
            let labels = labels.trim_start_matches([' ', '(']).split(", ").filter(|label| !label.is_empty());
            self.query.labels.extend(labels.map(str::to_owned));
            self.rest = rest;
        } else if KEYWORDS.contains(&word) {
            // A keyword is neither a function nor a label.
        } else if next == Some('(') {
            self.rest = self.rest.trim_start().strip_prefix('(').unwrap_or_default();
            self.calls.push(word);
        } else if let Some(aggregation) = aggregation(word) {
            self.pending_aggregation = Some(aggregation);
        } else {
            self.query.labels.push(word.to_owned());
        }
        Ok(())
    }

    fn parse_matchers(&mut self) -> Result<Vec<(String, String, String)>, String> {
        self.rest = self.rest.trim_start().strip_prefix('{').unwrap_or_default();
        let mut matchers = Vec::new();
        loop {
            self.rest = self.rest.trim_start_matches([',', ' ']);
            if let Some(rest) = self.rest.strip_prefix('}') {
                self.rest = rest;
                return Ok(matchers);
            }

            let label = self.take_while(|c| c.is_ascii_alphanumeric() || c == '_').to_owned();
            let operator = self.take_while(|c| "=~!".contains(c)).to_owned();
            matchers.push((label, operator, self.parse_string()?));
        }
    }

    fn take_while(&mut self, belongs: impl Fn(char) -> bool) -> &'a str {
        let end = self.rest.find(|c| !belongs(c)).unwrap_or(self.rest.len());
        let (taken, rest) = self.rest.split_at(end);
        self.rest = rest;
        taken
    }

    fn parse_string(&mut self) -> Result<String, String> {
        let inside = self.rest.strip_prefix('"').ok_or_else(|| format!("no string at: {}", self.rest))?;
        let (text, rest) = inside.split_once('"').ok_or("a string without end")?;
        self.rest = rest;
        Ok(text.to_owned())
    }

    fn parse_range(&mut self) -> Result<String, String> {
        let inside = self.rest.strip_prefix('[').unwrap_or_default();
        let (range, rest) = inside.split_once(']').ok_or("a bracket without end")?;
        self.rest = rest;
        Ok(range.to_owned())
    }
}

/// The aggregation of this name, if there is one.
fn aggregation(word: &str) -> Option<&'static str> {
    ["max", "min", "sum", "avg", "count", "count_values", "topk", "bottomk", "group"]
        .into_iter()
        .find(|known| *known == word)
}

#[test]
fn parses_selectors_and_labels() {
    let read = Query::parse(
        r#"sum by (a) (rate(m_total{x=~"$x|{", y!="1"}[5m])) / on (b) (n{} > 0.5) or min_over_time(q{}[$r:1m])"#,
    );

    let matcher = |label: &str, operator: &str, value: &str| (label.into(), operator.into(), value.into());
    let selector = |metric: &str, function: &str, range: Option<&str>| Selector {
        metric: metric.to_owned(),
        matchers: Vec::new(),
        range: range.map(str::to_owned),
        function: function.to_owned(),
        aggregation: None,
    };
    let counter = Selector {
        matchers: vec![matcher("x", "=~", "$x|{"), matcher("y", "!=", "1")],
        aggregation: Some("sum"),
        ..selector("m_total", "rate", Some("5m"))
    };
    let expected = Query {
        selectors: vec![counter, selector("n", "", None), selector("q", "min_over_time", Some("$r:1m"))],
        labels: vec!["a".into(), "b".into()],
    };
    assert_eq!(read, Ok(expected));

    assert!(Query::parse("a{b=c}").is_err());
    assert!(Query::parse("a)").is_err());

    let nested = Query::parse("sum(max by (a, b) (m{}) + n{})").expect("a query");
    assert_eq!(
        nested.selectors.iter().map(|s| s.aggregation).collect::<Vec<_>>(),
        [Some("max"), Some("sum")]
    );
}
