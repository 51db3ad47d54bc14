const runner = require("@jest/globals");
const { useLookback } = require("lookback-dynamodb/jest");

require("./scenarios.cjs")({ ...runner, timers: runner.jest, useLookback });
