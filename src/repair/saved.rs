//! The operation `saved`: replaces `ls`, `cat` and `rm` in a container image that lacks them. It accepts only files of `save`, so it
//! cannot be used to read a password or the exporter's state.

use std::path::Path;

use itertools::Itertools;
use tokio::io::AsyncWriteExt;

use super::error::{RepairError, Result};
use super::key_file::file_reader::{KeyReader, has_end};
use super::key_file::file_writer::{is_file_of_save, open_standard_output};
use super::terminal::Terminal;
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::sorting::Ordered;
use rce_operations::arguments::Saved;

pub(super) async fn run(terminal: Terminal, arguments: &Saved) -> Result<()> {
    let Some(path) = &arguments.file else { return list_files(terminal).await };
    let name = path.display();
    if !is_file_of_save(path) {
        return Err(RepairError::Invalid(format!(
            "{name} is no file of `repair save`. `repair saved` lists these files."
        )));
    }

    if arguments.remove {
        terminal.print(&format!(
            "Remove {}.\nNote: The file may have the only copy of its keys.",
            describe_file(path).await
        ));
        terminal.ask("Go on?").await?;
        std::fs::remove_file(path)
            .map_err(|error| RepairError::Failed(format!("Cannot remove {name}: {error}")))?;
        terminal.print(&format!("Removed {name}."));
        return Ok(());
    }

    let mut output = tokio::fs::File::from_std(open_standard_output()?);
    let copy = async {
        let mut input = tokio::io::BufReader::with_capacity(1 << 20, tokio::fs::File::open(path).await?);
        tokio::io::copy_buf(&mut input, &mut output).await?;
        output.flush().await
    };
    copy.await.map_err(|error| RepairError::Failed(format!("Cannot print {name}: {error}")))
}

async fn list_files(terminal: Terminal) -> Result<()> {
    let entries = std::fs::read_dir(".")
        .map_err(|error| RepairError::Failed(format!("Cannot read the working directory: {error}")))?;
    let names =
        entries.flatten().map(|entry| entry.file_name()).filter(|name| is_file_of_save(name.as_ref()));
    let names = names.ordered().collect_vec();
    if names.is_empty() {
        terminal.print("The working directory has no file of `repair save`.");
    }
    for name in names {
        terminal.print(&describe_file(name.as_ref()).await);
    }
    Ok(())
}

async fn describe_file(path: &Path) -> String {
    let size = path.metadata().map_or_else(|error| error.to_string(), |file| format_bytes(file.len()));
    let origin = KeyReader::open(path).await.ok().and_then(|reader| reader.contents.origin);
    let origin = origin.map(|origin| format!(", saved from {origin}"));
    let state = if has_end(path).is_ok_and(|has_end| !has_end) { ", incomplete" } else { "" };
    format!("{}: {size}{state}{}", path.display(), origin.unwrap_or_default())
}
