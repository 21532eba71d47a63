//! Writes the generated files of the repository. `make docs` runs this program.

use std::io::{self, Write};

fn main() -> anyhow::Result<()> {
    // Current files are not written again, because Cargo would then rebuild each crate that includes one of them.
    for file in rce_generate::list_outdated_files()? {
        file.write()?;
        writeln!(io::stdout(), "wrote {}", file.path)?;
    }
    Ok(())
}
