//! Unpacks the archives that come with a script, so that it finds their files beside it.

use std::fs::{File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};

use flate2::read::MultiGzDecoder;
use tar::{Archive, EntryType};

use rscaler_sandbox::python::create_readable;

/// The unpacked content of an archive may have at most this many bytes.
const BYTES_MAX: u64 = 64 << 20;
/// How many files, directories and links an archive may have.
const ENTRIES_MAX: usize = 10_000;
/// The file name extensions of archives.
const ENDINGS: [&str; 3] = [".tar.gz", ".tgz", ".tar"];

/// The name of the directory for an archive: `site` for `site.tar.gz`. `None` if this name is not one of an archive.
pub(super) fn directory_name(file: &str) -> Option<&str> {
    ENDINGS.iter().find_map(|ending| file.strip_suffix(ending))
}

/// Unpacks an archive into a new directory, which everybody can read. If the archive has a folder with the name of this directory,
/// the two are the same.
///
/// # Errors
/// The archive is damaged, exceeds a limit, or has something that would be outside of the directory. Then there is no directory.
pub(super) fn unpack(content: &[u8], directory: &Path) -> io::Result<()> {
    create_readable(directory)?;
    let is_packed = content.starts_with(&[0x1f, 0x8b]);
    let content: Box<dyn Read> =
        if is_packed { Box::new(MultiGzDecoder::new(content)) } else { Box::new(content) };
    // This also limits the memory for names, which can be as long as an archive says.
    let mut content = content.take(BYTES_MAX);
    let unpacked = unpack_entries(&mut content, directory);
    let unpacked = if content.limit() == 0 { Err(refused("it has more than 64 MiB")) } else { unpacked };
    if unpacked.is_err() {
        std::fs::remove_dir_all(directory)?;
    }
    unpacked
}

fn unpack_entries(content: &mut impl Read, directory: &Path) -> io::Result<()> {
    // Links are created last, so that no file is written through a link.
    let mut links = Vec::new();
    for (count, entry) in Archive::new(content).entries()?.enumerate() {
        if count == ENTRIES_MAX {
            return Err(refused("it has more than 10000 files"));
        }
        let mut entry = entry?;
        let kind = entry.header().entry_type();
        if kind == EntryType::XGlobalHeader {
            continue;
        }
        let path = place(directory, &entry.path()?, kind.is_dir())?;
        if !kind.is_dir() {
            create_readable(path.parent().unwrap_or(directory))?;
        }
        let target = entry.link_name()?.unwrap_or_default().into_owned();
        match kind {
            EntryType::Directory => create_readable(&path)?,
            EntryType::Regular => {
                io::copy(&mut entry, &mut File::create(&path)?)?;
                let mode = if entry.header().mode()? & 0o100 == 0 { 0o644 } else { 0o755 };
                std::fs::set_permissions(&path, Permissions::from_mode(mode))?;
            }
            EntryType::Link => std::fs::hard_link(place(directory, &target, false)?, &path)?,
            EntryType::Symlink => links.push((path, target)),
            _ => return Err(refused(&format!("{} is not a regular file", entry.path()?.display()))),
        }
    }
    for (path, target) in &links {
        symlink(target, path)?;
    }
    let root = directory.canonicalize()?;
    match links.iter().find(|(path, _)| !stays_inside(&root, path)) {
        Some((_, target)) => {
            Err(refused(&format!("it has a link to {}, which is not in it", target.display())))
        }
        None => Ok(()),
    }
}

/// Whether `path` exists and is below `root` after all links are followed.
fn stays_inside(root: &Path, path: &Path) -> bool {
    path.canonicalize().is_ok_and(|file| file.starts_with(root))
}

/// Where the entry with this path belongs.
fn place(directory: &Path, path: &Path, is_directory: bool) -> io::Result<PathBuf> {
    let inner: PathBuf = path.components().filter(|part| *part != Component::CurDir).collect();
    if !inner.components().all(|part| matches!(part, Component::Normal(_))) {
        return Err(refused(&format!("{} is outside of it", path.display())));
    }
    match inner.strip_prefix(directory.file_name().unwrap_or_default()) {
        Ok(rest) if is_directory || rest != Path::new("") => Ok(directory.join(rest)),
        _ => Ok(directory.join(inner)),
    }
}

fn refused(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    const FILE: EntryType = EntryType::Regular;
    const LINK: EntryType = EntryType::Symlink;

    /// Packs entries with these paths. The text is the content of a file, or the target of a link.
    fn pack(entries: &[(&str, EntryType, &str)]) -> Vec<u8> {
        let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        for (path, kind, text) in entries {
            let mut header = tar::Header::new_gnu();
            // `set_path` refuses the paths of an attacker.
            header.as_mut_bytes()[..path.len()].copy_from_slice(path.as_bytes());
            header.set_entry_type(*kind);
            header.set_mode(0o700);
            let content = if *kind == FILE { text.as_bytes() } else { b"" };
            if *kind != FILE {
                header.set_link_name_literal(text).unwrap();
            }
            header.set_size(content.len() as u64);
            header.set_cksum();
            archive.append(&header, content).unwrap();
        }
        archive.into_inner().unwrap().finish().unwrap()
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn an_archive_becomes_a_directory_with_its_name() {
        let own = tempfile::tempdir().unwrap();
        let site = own.path().join(directory_name("site.tar.gz").unwrap());
        let entries = [
            ("./site/lib.so", LINK, "lib.so.1"),
            ("./site/lib.so.1", LINK, "pages/lib"),
            ("./site/pages/lib", FILE, "a library"),
            ("site/pages/copy", EntryType::Link, "site/pages/lib"),
            ("other", FILE, "not in the folder"),
        ];
        unpack(&pack(&entries), &site).unwrap();
        for (file, text) in
            [("lib.so", "a library"), ("pages/copy", "a library"), ("other", "not in the folder")]
        {
            assert_eq!(fs::read_to_string(site.join(file)).unwrap(), text);
        }
        assert_eq!((mode(&site.join("pages")), mode(&site.join("other"))), (0o755, 0o755));

        let program = own.path().join("tool");
        unpack(&pack(&[("tool", FILE, "a program")]), &program).unwrap();
        assert_eq!(fs::read_to_string(program.join("tool")).unwrap(), "a program");
        assert_eq!((directory_name("site.tgz"), directory_name("site.conf")), (Some("site"), None));
    }

    #[test]
    fn an_archive_that_leaves_its_directory_or_exceeds_a_limit_is_refused() {
        let own = tempfile::tempdir().unwrap();
        let outside = own.path().join("outside");
        fs::create_dir(&outside).unwrap();
        let outside_path = outside.to_str().unwrap();
        let mut long = GzEncoder::new(Vec::new(), Compression::fast());
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(EntryType::GNULongName);
        header.set_size(1 << 40);
        header.set_cksum();
        long.write_all(header.as_bytes()).unwrap();
        (0..=BYTES_MAX >> 20).for_each(|_| long.write_all(&[b'x'; 1 << 20]).unwrap());
        for (name, archive, why) in [
            ("parent", pack(&[("../outside/a", FILE, "")]), "outside"),
            ("absolute", pack(&[("/outside/a", FILE, "")]), "outside"),
            ("link", pack(&[("a", LINK, "/etc/passwd")]), "a link to /etc/passwd"),
            ("hard link", pack(&[("a", EntryType::Link, "../outside")]), "outside"),
            ("through a link", pack(&[("a", LINK, outside_path), ("a/b", FILE, "")]), "exists"),
            ("links in turn", pack(&[("a", LINK, outside_path), ("a/b", LINK, "c")]), "exists"),
            ("device", pack(&[("a", EntryType::Char, "")]), "not a regular file"),
            ("entries", pack(&vec![("a", FILE, ""); ENTRIES_MAX + 1]), "10000"),
            ("long name", long.finish().unwrap(), "64 MiB"),
        ] {
            let directory = own.path().join("site");
            let error = unpack(&archive, &directory).unwrap_err().to_string();
            assert!(error.contains(why), "{name}: {error}");
            assert!(!directory.exists(), "{name}");
            assert_eq!(fs::read_dir(&outside).unwrap().count(), 0, "{name}");
        }
    }
}
