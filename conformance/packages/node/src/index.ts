export type { Timers } from "./clock";
export type { FixtureOptions } from "./fixture";
export type { Fault, Options } from "./options";
export { program } from "./program";
export { Server, type Span } from "./server";
