//! Paths in the configuration and in error messages. People also write a password, or the content of a file, where a path is wanted.

use std::path::{Path, PathBuf};

/// The directory of the configuration that the systemd service uses.
const SERVICE_DIRECTORY: &str = "/etc/redis-cluster-exporter";

/// File extensions that show that a text is the name of a file, and not a password.
const FILE_ENDINGS: [&str; 10] = ["cer", "conf", "crt", "json", "key", "pem", "toml", "txt", "yaml", "yml"];

/// Describes a path for an error message. If the file does not exist and has no usual extension, its name may be a password. Then only the
/// directory is named.
pub fn describe_path(path: &Path) -> String {
    let ending = path.extension().and_then(|ending| ending.to_str()).unwrap_or_default();
    let has_file_name = FILE_ENDINGS.contains(&ending) && can_be_path(&path.to_string_lossy());
    if has_file_name || path.exists() {
        return path.display().to_string();
    }
    match path.ancestors().skip(1).find(|directory| directory.is_dir()) {
        Some(directory) => format!("a file in {}", directory.display()),
        None => "a file in the working directory".to_owned(),
    }
}

/// Whether a text can be a path, and is neither the content of a file nor a URL.
pub(super) fn can_be_path(text: &str) -> bool {
    !text.contains(char::is_control) && !text.contains("-----BEGIN") && !text.contains("://")
}

/// The error for a text that cannot be a path.
pub(super) const NO_PATH: &str = "found the content of a file or a URL, wanted the path of a file";

/// Finds the source file of the systemd credential `secret_NAME`, for commands that run in a shell and so get no credentials from systemd.
/// The file is `credentials/NAME`, next to the configuration file or else in `SERVICE_DIRECTORY`. Only root can see the files in these
/// directories, so if no file is found, the path in the first directory that exists is returned.
pub(super) fn find_source_of_credential(name: &str, config_directory: &Path) -> Option<PathBuf> {
    let name = name.strip_prefix("secret_").filter(|name| !name.is_empty() && !name.contains('/'))?;
    let directories = [config_directory, Path::new(SERVICE_DIRECTORY)].map(|it| it.join("credentials"));
    let existing = directories.iter().filter(|directory| directory.is_dir());
    let mut files = existing.map(|directory| directory.join(name));
    files.clone().find(|file| file.exists()).or_else(|| files.next())
}
