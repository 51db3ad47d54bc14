const runner = require("@jest/globals");
const { useLookback } = require("lookback-dynamodb/jest");

require("./suite.cjs")({ ...runner, useLookback });
