//! Lists the files of the console, so that the binary has them all.

#![forbid(unsafe_code)]

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::{env, fs};

fn main() -> io::Result<()> {
    writeln!(io::stdout(), "cargo::rerun-if-changed=console")?;
    let root = env::current_dir()?.join("console");
    let mut list = String::new();
    for file in files(&root)? {
        let name = file.strip_prefix(&root).map_err(io::Error::other)?;
        list.push_str(&format!("({name:?}, include_str!({file:?})),\n"));
    }
    fs::write(Path::new(&env::var_os("OUT_DIR").unwrap_or_default()).join("console.rs"), format!("&[{list}]"))
}

fn files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut all = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        all.extend(if path.is_dir() { files(&path)? } else { vec![path] });
    }
    all.sort();
    Ok(all)
}
