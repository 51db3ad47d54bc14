// The parts of Jest and Vitest that the fixtures use, so that a build needs neither.
type Hook = (hook: () => unknown) => void;

interface Expect {
  getState(): { testPath?: string; currentTestName?: string };
}

interface FakeTimers<Options> {
  useFakeTimers(options: Options): void;
  setSystemTime(epochMs: number): void;
  useRealTimers(): void;
}

declare module "@jest/globals" {
  export const beforeAll: Hook, beforeEach: Hook, afterEach: Hook, afterAll: Hook;
  export const expect: Expect;
  export const jest: FakeTimers<{ doNotFake: string[] }>;
}

declare module "vitest" {
  export const beforeAll: Hook, beforeEach: Hook, afterEach: Hook, afterAll: Hook;
  export const expect: Expect;
  export const vi: FakeTimers<{ toFake: string[] }>;
}
