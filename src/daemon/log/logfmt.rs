//! Writes `key=value` pairs in logfmt. Values are quoted if necessary, with the escapes of JSON.

use std::fmt;

use serde_json::Value;

use rce_cluster::model::control_characters::is_misleading;

/// Writes one pair. Text is quoted if it is empty or contains white space, `=`, `"` or unprintable characters.
pub(super) fn write_pair(out: &mut impl fmt::Write, key: &str, value: &Value) -> fmt::Result {
    write!(out, "{key}=")?;
    match value {
        Value::String(text) if needs_quotes(text) => write_quoted(out, text),
        Value::String(text) => out.write_str(text),
        other => write!(out, "{other}"),
    }
}

fn needs_quotes(text: &str) -> bool {
    text.is_empty() || text.contains(|c: char| c.is_whitespace() || c == '=' || c == '"' || is_misleading(c))
}

fn write_quoted(out: &mut impl fmt::Write, text: &str) -> fmt::Result {
    out.write_char('"')?;
    for c in text.chars() {
        match c {
            '"' | '\\' => write!(out, "\\{c}")?,
            '\n' => out.write_str("\\n")?,
            '\r' => out.write_str("\\r")?,
            '\t' => out.write_str("\\t")?,
            c if is_misleading(c) => write!(out, "\\u{:04x}", u32::from(c))?,
            c => out.write_char(c)?,
        }
    }
    out.write_char('"')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(value: impl Into<Value>) -> String {
        let mut out = String::new();
        write_pair(&mut out, "k", &value.into()).unwrap();
        out
    }

    #[test]
    fn writes_plain_text_and_numbers_without_quotes() {
        for plain in ["timeout", "[::1]:6379", "10.0.0.1:6379", r"a\b", "größe", "a,b;c|d'e"] {
            assert_eq!(written(plain), format!("k={plain}"));
        }

        assert_eq!(written(-5), "k=-5");
        assert_eq!(written(u64::MAX), "k=18446744073709551615");
        assert_eq!(written(0.5), "k=0.5");
        assert_eq!(written(true), "k=true");
    }

    #[test]
    fn quotes_text_that_would_be_ambiguous() {
        assert_eq!(written(""), r#"k="""#);
        assert_eq!(written("two words"), r#"k="two words""#);
        assert_eq!(written("a=b"), r#"k="a=b""#);
        assert_eq!(written(r#"say "hi""#), r#"k="say \"hi\"""#);
        assert_eq!(written(r"a \ b"), r#"k="a \\ b""#);
        assert_eq!(written("a\nlevel=info\r\n\tb"), r#"k="a\nlevel=info\r\n\tb""#);
        assert_eq!(written("\u{1b}[31mred"), r#"k="\u001b[31mred""#);
        assert_eq!(written("a\u{9b}b\u{2028}c\u{7f}"), r#"k="a\u009bb\u2028c\u007f""#);
        assert_eq!(written("no\u{a0}break"), "k=\"no\u{a0}break\"");
    }

    /// The escapes are those of JSON, so any JSON parser can read the text.
    #[test]
    fn quoted_text_can_be_parsed_as_json() {
        let all: String = (0..0x3000).filter_map(char::from_u32).chain(['\u{1f600}', '\u{10ffff}']).collect();

        let line = written(&*all);

        assert_eq!(serde_json::from_str::<String>(line.strip_prefix("k=").unwrap()).unwrap(), all);
        assert_eq!(line.lines().count(), 1);
    }
}
