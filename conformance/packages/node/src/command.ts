#!/usr/bin/env node
import { spawn } from "node:child_process";
import { constants } from "node:os";
import { isatty } from "node:tty";

import { program } from "./program";

function fail(cause: string): never {
  const programs = `lookback-dynamodb-${process.platform}-${process.arch}`;
  console.error(`error: cannot start lookback (${cause}): install ${programs}, or put the program on the PATH`);
  process.exit(2);
}

// Without a package for this machine, the `lookback` on the PATH may be this script.
if (process.env.LOOKBACK_WRAPPER_PID === String(process.ppid)) fail("not found");

const env = { ...process.env, LOOKBACK_WRAPPER_PID: String(process.pid) };
const child = spawn(program(), process.argv.slice(2), { stdio: "inherit", env });
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => {
    // A terminal sends Ctrl-C to the child itself, and a second one would cut its cleanup short.
    if (signal !== "SIGINT" || ![0, 1, 2].some(isatty)) child.kill(signal);
  });
}
child.on("error", (error) => fail(error.message));
child.on("exit", (status, signal) => process.exit(signal ? 128 + constants.signals[signal] : (status ?? 2)));
