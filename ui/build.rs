//! Builds the npm project in `web/` into `OUT_DIR/ui`, which the crate embeds.
//!
//! Without the feature `web`, or without npm, a page that says so is embedded in its place, so that the other
//! packages build on machines without Node.js. With `RSCALER_REQUIRE_UI`, a failure of npm fails the build.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

fn main() {
    let web = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it")).join("web");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it")).join("ui");
    for watched in [
        "src",
        "public",
        "index.html",
        "package.json",
        "package-lock.json",
        "openapi.json",
        "generate.js",
        "tsconfig.json",
        "vite.config.ts",
        // The page offers the named measures, and those of the packs.
        "../../raft/model/measures/measures.txt",
        "../../api/documents/packs",
    ] {
        println!("cargo::rerun-if-changed=web/{watched}");
    }
    // Nothing of an earlier build may stay.
    let _ = fs::remove_dir_all(&out);
    fs::create_dir_all(&out).expect("OUT_DIR can be written");
    if env::var_os("CARGO_FEATURE_WEB").is_none() {
        write_placeholder_page(&out, "This peer was built without its web interface.");
    } else if let Err(why) = build(&web, &out) {
        assert!(env::var_os("RSCALER_REQUIRE_UI").is_none(), "the web interface is not built: {why}");
        // Cargo remembers this result, and must not use it for a package.
        println!("cargo::rerun-if-env-changed=RSCALER_REQUIRE_UI");
        println!("cargo::warning=the web interface is not built: {why}");
        write_placeholder_page(
            &out,
            "This peer was built without its web interface: Node.js with npm was missing, or failed.",
        );
    }
}

fn build(web: &Path, out: &Path) -> Result<(), String> {
    // As scripts/lib.sh has it: what the lock file names is there already where it is the same as when it was installed.
    let installed = web.join("node_modules/.rscaler-lock");
    let lock = web.join("package-lock.json");
    let wanted = fs::read(&lock).map_err(|error| format!("{}: {error}", lock.display()))?;
    if fs::read(&installed).ok().as_ref() != Some(&wanted) {
        npm(web, &["ci", "--no-audit", "--no-fund", "--silent"])?;
        fs::write(&installed, &wanted).map_err(|error| format!("{}: {error}", installed.display()))?;
    }
    npm(web, &["run", "--silent", "build", "--", "--outDir", &out.to_string_lossy()])
}

fn npm(web: &Path, arguments: &[&str]) -> Result<(), String> {
    let output = Command::new("npm")
        .args(arguments)
        .current_dir(web)
        .output()
        .map_err(|error| format!("npm cannot be started ({error}); install Node.js 20 or newer"))?;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    let last: Vec<&str> = stderr.lines().rev().take(3).collect();
    Err(format!("npm {} failed: {}", arguments[0], last.join(" / ")))
}

fn write_placeholder_page(out: &Path, why: &str) {
    let page = format!(
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>rscaler</title><h1>rscaler</h1><p>{why}</p>\
         <p><a href=\"/api/docs\">The API, described</a></p></html>"
    );
    fs::write(out.join("index.html"), page).expect("OUT_DIR can be written");
}
