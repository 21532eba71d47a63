//! Keeps a name from becoming markup in Markdown.

/// Puts a backslash before each character that has a meaning in Markdown. An underscore within a word has none, and stays as it is.
pub fn escape_markdown(word: &str) -> String {
    let chars = Vec::from_iter(word.chars());
    let mut escaped = String::new();
    for (index, c) in chars.iter().enumerate() {
        let is_inside = index > 0
            && chars[index - 1].is_alphanumeric()
            && chars.get(index + 1).is_some_and(|next| next.is_alphanumeric());
        if "\\`*[]<>&|~$".contains(*c) || (*c == '_' && !is_inside) {
            escaped.push('\\');
        }
        escaped.push(*c);
    }
    escaped
}
