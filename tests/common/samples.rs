//! Parses a scrape strictly in text format 0.0.4, and finds its samples.

use std::collections::{BTreeMap, BTreeSet};

/// Label names and values.
pub type Labels = BTreeMap<String, String>;

/// Every sample of one scrape.
pub struct Samples {
    /// By metric name: the series in their order.
    samples: BTreeMap<String, Vec<(Labels, f64)>>,
    types: BTreeMap<String, String>,
}

impl Samples {
    /// Parses the text; an error contains the line.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut this = Self { samples: BTreeMap::new(), types: BTreeMap::new() };
        let mut helped = BTreeSet::new();

        for (at, line) in text.lines().enumerate() {
            let fail = |why: &str| Err(format!("line {}: {why}: {line}", at + 1));
            if let Some(rest) = line.strip_prefix("# HELP ") {
                let Some((name, _)) = rest.split_once(' ') else { return fail("HELP without text") };
                let is_first = helped.insert(name.to_owned());
                if !is_first {
                    return fail("second HELP");
                }
            } else if let Some(rest) = line.strip_prefix("# TYPE ") {
                let Some((name, kind)) = rest.split_once(' ') else { return fail("TYPE without a type") };
                if !["counter", "gauge", "histogram", "summary", "untyped"].contains(&kind) {
                    return fail("unknown type");
                }
                let earlier_type = this.types.insert(name.to_owned(), kind.to_owned());
                if earlier_type.is_some() {
                    return fail("second TYPE");
                }
            } else if line.starts_with('#') || line.is_empty() {
                return fail("neither HELP, TYPE nor a sample");
            } else {
                let Some((name, labels, value)) = sample(line) else { return fail("not a sample") };
                let of_histogram =
                    ["_bucket", "_sum", "_count"].iter().find_map(|suffix| name.strip_suffix(suffix));
                let is_of_histogram =
                    of_histogram.is_some_and(|family| this.kind(family) == Some("histogram"));
                if !this.types.contains_key(name) && !is_of_histogram {
                    return fail("a sample without TYPE");
                }
                match this.samples.get_mut(name) {
                    Some(series) => series.push((labels, value)),
                    None => {
                        this.samples.insert(name.to_owned(), vec![(labels, value)]);
                    }
                }
            }
        }

        for (name, series) in &this.samples {
            let mut labels: Vec<&Labels> = series.iter().map(|(labels, _)| labels).collect();
            labels.sort_unstable();
            if let Some(pair) = labels.windows(2).find(|pair| pair[0] == pair[1]) {
                return Err(format!("two samples of one series: {name} {:?}", pair[0]));
            }
        }

        if text.ends_with('\n') { Ok(this) } else { Err("no newline at the end".into()) }
    }

    /// All samples of a metric with these labels.
    pub fn all<'a>(
        &'a self,
        name: &'a str,
        labels: &'a [(&'a str, &'a str)],
    ) -> impl Iterator<Item = (&'a Labels, f64)> {
        let matches = move |have: &Labels| labels.iter().all(|(k, v)| have.get(*k).is_some_and(|x| x == v));
        let series = self.samples.get(name).into_iter().flatten();
        series.filter(move |(have, _)| matches(have)).map(|(have, value)| (have, *value))
    }

    /// The value of the series with these labels, or `None`. Fails if there are two.
    pub fn find(&self, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
        let values: Vec<_> = self.all(name, labels).map(|(_, value)| value).collect();
        assert!(values.len() < 2, "{} series of {name} have {labels:?}\n{}", values.len(), self.like(name));
        values.first().copied()
    }

    /// The value of the series with these labels. Fails if there is none.
    pub fn value(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        self.find(name, labels).unwrap_or_else(|| panic!("no {name} {labels:?}\n{}", self.like(name)))
    }

    /// The sum over all series with these labels. Fails if there are none.
    pub fn sum(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        assert!(self.all(name, labels).next().is_some(), "no {name} {labels:?}\n{}", self.like(name));
        self.all(name, labels).map(|(_, value)| value).sum()
    }

    /// The number of durations above a bound, such as `0.01`, in the histogram with these labels.
    pub fn count_above(&self, histogram: &str, labels: &[(&str, &str)], bound: &str) -> f64 {
        let up_to_bound = self.value(&format!("{histogram}_bucket"), &[labels, &[("le", bound)]].concat());
        self.value(&format!("{histogram}_count"), labels) - up_to_bound
    }

    /// The value of a label of the series with these labels.
    pub fn label(&self, name: &str, labels: &[(&str, &str)], wanted: &str) -> String {
        self.value(name, labels);
        let found = self.all(name, labels).find_map(|(have, _)| have.get(wanted).cloned());
        found.unwrap_or_else(|| panic!("no label {wanted} on {name}\n{}", self.like(name)))
    }

    /// The `# TYPE` of a metric.
    pub fn kind(&self, name: &str) -> Option<&str> {
        self.types.get(name).map(String::as_str)
    }

    /// All samples: name, labels, value.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Labels, f64)> {
        self.samples
            .iter()
            .flat_map(|(name, series)| series.iter().map(|(labels, value)| (&**name, labels, *value)))
    }

    /// Number of series.
    pub fn series(&self) -> usize {
        self.samples.values().map(Vec::len).sum()
    }

    /// Lists the samples of a metric, for the message of a failed test.
    fn like(&self, name: &str) -> String {
        let mut text = String::from("its samples:\n");
        for (labels, value) in self.samples.get(name).into_iter().flatten() {
            text.push_str(&format!("  {labels:?} {value}\n"));
        }
        text
    }
}

/// Parses a line such as `name{label="value",…} number`.
fn sample(line: &str) -> Option<(&str, Labels, f64)> {
    let end = line.find(['{', ' '])?;
    let (name, mut rest) = line.split_at_checked(end)?;

    let mut labels = Labels::new();
    if let Some(inner) = rest.strip_prefix('{') {
        rest = inner;
        loop {
            if let Some(after) = rest.strip_prefix('}') {
                rest = after;
                break;
            }

            let (label, after) = rest.split_once("=\"")?;
            let (value, after) = quoted(after)?;
            let earlier_value = labels.insert(label.to_owned(), value);
            if !is_name(label) || earlier_value.is_some() {
                return None;
            }
            rest = after.strip_prefix(',').unwrap_or(after);
        }
    }

    let value = rest.strip_prefix(' ')?.parse().ok()?;
    is_name(name).then_some((name, labels, value))
}

fn is_name(text: &str) -> bool {
    let word = |b: u8| b.is_ascii_alphanumeric() || b == b'_' || b == b':';
    !text.is_empty() && !text.starts_with(|c: char| c.is_ascii_digit()) && text.bytes().all(word)
}

/// The unescaped text up to the closing quote, and the rest after it.
fn quoted(text: &str) -> Option<(String, &str)> {
    // Nearly all values are without a backslash, and a debug build is slow with single characters.
    let (value, rest) = text.split_once('"')?;
    if !value.contains('\\') {
        return Some((value.to_owned(), rest));
    }

    let mut value = String::new();
    let mut chars = text.chars();
    loop {
        match chars.next()? {
            '"' => return Some((value, chars.as_str())),
            '\\' => value.push(match chars.next()? {
                'n' => '\n',
                c @ ('"' | '\\') => c,
                _ => return None,
            }),
            c => value.push(c),
        }
    }
}

#[test]
fn parses_samples_labels_and_types() {
    let text =
        "# HELP a_b what it is\n# TYPE a_b gauge\na_b{x=\"1\",y=\"a\\\"\\\\\\n,}\"} 2.5\na_b{x=\"2\"} +Inf\n";

    let samples = Samples::parse(text).expect("a valid exposition");

    assert_eq!(samples.value("a_b", &[("x", "1")]), 2.5);
    assert_eq!(samples.label("a_b", &[("x", "1")], "y"), "a\"\\\n,}");
    assert_eq!(samples.find("a_b", &[("x", "3")]), None);
    assert_eq!(samples.sum("a_b", &[]), f64::INFINITY);
    assert_eq!(samples.series(), 2);
    assert_eq!(samples.kind("a_b"), Some("gauge"));
}

#[test]
fn rejects_invalid_scrapes() {
    for text in [
        "a 1\n",
        "# TYPE a gauge\na 1\na 2\n",
        "# TYPE a gauge\n# TYPE a gauge\n",
        "# TYPE a gauge\na{x=\"1\"} \n",
        "# TYPE a gauge\na{x=1} 1\n",
        "# TYPE a gauge\na{x=\"\\t\"} 1\n",
        "# TYPE a gauge\na 1",
        "# TYPE a gauge\n\na 1\n",
        "# TYPE a stateset\n",
        "# EOF\n",
    ] {
        assert!(Samples::parse(text).is_err(), "{text:?}");
    }
}
