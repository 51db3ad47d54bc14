import { useLookback } from "lookback-dynamodb/vitest";
import * as runner from "vitest";

import suite from "./suite.cjs";

suite({ ...runner, useLookback });
