import { useLookback } from "lookback-dynamodb/vitest";
import * as runner from "vitest";

import scenarios from "./scenarios.cjs";

scenarios({ ...runner, timers: runner.vi, useLookback });
