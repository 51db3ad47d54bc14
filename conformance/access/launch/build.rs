//! Compiles the clock library and the supervisor, which the program carries inside itself. Cargo cannot yet depend on a
//! shared library or a program as a file.

use std::env;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=../clock-preload/src");
    println!("cargo::rerun-if-changed=../supervisor/src");
    let folder = PathBuf::from(env::var("OUT_DIR")?);
    embed_library(&folder.join("clock.so"))?;
    if env::var_os("CARGO_CFG_UNIX").is_some()
        && let Err(messages) = compile(supervisor()?, "supervisor", &folder.join("supervisor"))
    {
        eprintln!("{messages}");
        return Err("the supervisor did not compile, and --start-cmd needs it".into());
    }
    Ok(())
}

/// Services run on the real clock without the library. An empty file tells the program that this build has none.
fn embed_library(file: &Path) -> Result<(), Box<dyn Error>> {
    std::fs::write(file, "")?;
    let architecture = env::var("CARGO_CFG_TARGET_ARCH")?;
    let is_linux = env::var("CARGO_CFG_TARGET_OS")? == "linux";
    if is_linux
        && ["x86_64", "aarch64"].contains(&&*architecture)
        && let Err(messages) = compile(library(&architecture)?, "clock-preload", file)
    {
        println!("cargo::warning=clock-preload did not compile, so --start-cmd cannot move a clock");
        for line in messages.lines() {
            println!("cargo::warning={line}");
        }
        // A linker that fails removes its output.
        std::fs::write(file, "")?;
    }
    Ok(())
}

fn library(architecture: &str) -> Result<Command, Box<dyn Error>> {
    let mut rustc = Command::new(env::var("RUSTC")?);
    rustc.args(["--crate-type=cdylib", "--crate-name=lookback_clock", "--cfg=preload"]);
    rustc.args(["-Ctarget-feature=-crt-static", "-Clink-arg=-nostdlib"]);
    // The library links to no C library, so the host's toolchain also serves a static build for musl.
    let mut target = env::var("HOST")?;
    if !(target.starts_with(architecture) && target.contains("linux")) {
        target = env::var("TARGET")?;
        for_target(&mut rustc)?;
    }
    if target.ends_with("gnu") {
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

/// Compiles the crate in a neighbouring folder into a file. The error has the compiler's messages.
fn compile(mut rustc: Command, folder: &str, file: &Path) -> Result<(), String> {
    rustc.args(["--edition=2024", "-Copt-level=2", "-Cpanic=abort", "-Clto", "-Cstrip=symbols"]);
    rustc.arg(format!("../{folder}/src/lib.rs"));
    let output = rustc.arg("-o").arg(file).output();
    let output = output.map_err(|error| format!("cannot run rustc: {error}"))?;
    match output.status.success() {
        true => Ok(()),
        false => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
    }
}
