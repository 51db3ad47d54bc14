//! Compiles the clock library and the supervisor, which the program carries inside itself. Cargo cannot yet depend on a shared
//! library or a program as a file.

use std::env;
use std::error::Error;
use std::path::Path;
use std::process::Command;

fn main() -> Result<(), Box<dyn Error>> {
    let architecture = env::var("CARGO_CFG_TARGET_ARCH")?;
    let is_linux = env::var("CARGO_CFG_TARGET_OS")? == "linux";
    let is_unix = env::var_os("CARGO_CFG_UNIX").is_some();
    let has_library = is_linux && ["x86_64", "aarch64"].contains(&&*architecture);
    embed(
        "clock-preload",
        "clock.so",
        has_library.then(|| library(&architecture)).transpose()?,
    )?;
    embed(
        "supervisor",
        "supervisor",
        is_unix.then(supervisor).transpose()?,
    )
}

fn library(architecture: &str) -> Result<Command, Box<dyn Error>> {
    let mut rustc = Command::new(env::var("RUSTC")?);
    rustc.args([
        "--crate-type=cdylib",
        "--crate-name=lookback_clock",
        "--cfg=preload",
    ]);
    rustc.args(["-Ctarget-feature=-crt-static", "-Clink-arg=-nostdlib"]);
    // The library links to no C library, so the host's toolchain also serves a static build for musl.
    let host = env::var("HOST")?;
    if !(host.starts_with(architecture) && host.contains("linux")) {
        for_target(&mut rustc)?;
    } else if host.ends_with("gnu") {
        // Before glibc 2.34, `dlsym` is in this library. Later versions and musl accept the name too.
        rustc.arg("-Clink-arg=-Wl,--no-as-needed,-l:libdl.so.2");
    }
    Ok(rustc)
}

/// It is linked as the program is, so that it runs wherever that does.
fn supervisor() -> Result<Command, Box<dyn Error>> {
    let mut rustc = Command::new(env::var("RUSTC")?);
    rustc.args(["--crate-type=bin", "--crate-name=lookback_supervisor"]);
    if env::var("CARGO_CFG_TARGET_FEATURE").is_ok_and(|it| it.contains("crt-static")) {
        rustc.arg("-Ctarget-feature=+crt-static");
    }
    for_target(&mut rustc)?;
    Ok(rustc)
}

fn for_target(rustc: &mut Command) -> Result<(), env::VarError> {
    rustc.args(["--target", &env::var("TARGET")?]);
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    Ok(())
}

/// Compiles a neighbouring crate into a file. An empty file tells the program that this build has none.
fn embed(folder: &str, name: &str, rustc: Option<Command>) -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=../{folder}/src");
    let file = Path::new(&env::var("OUT_DIR")?).join(name);
    if let Some(mut rustc) = rustc {
        rustc.args([
            "--edition=2024",
            "-Copt-level=2",
            "-Cpanic=abort",
            "-Clto",
            "-Cstrip=symbols",
        ]);
        let output = rustc
            .arg(format!("../{folder}/src/lib.rs"))
            .arg("-o")
            .arg(&file)
            .output()?;
        if output.status.success() {
            return Ok(());
        }
        println!(
            "cargo::warning={folder} did not compile, so --start-cmd cannot start every service, or move its clock"
        );
        for line in String::from_utf8_lossy(&output.stderr).lines() {
            println!("cargo::warning={line}");
        }
    }
    Ok(std::fs::write(&file, "")?)
}
