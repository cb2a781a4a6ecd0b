// `npm run campaign flips` loads this before each test file. It inverts the condition with the number in `FLIP`, tells the
// campaign which conditions each test has reached, and skips the tests that the campaign hasn't chosen.
import { afterAll, afterEach, beforeEach } from 'vitest';

const flipped = Number(process.env.FLIP);
/** The IDs of the chosen tests by file. Other files run completely. */
const chosenTests = JSON.parse(process.env.FLIP_TESTS);
const reachedByFile = new Set();
const reachedByTest = new Set();

globalThis[Symbol.for('flip')] = (number, value) => {
  reachedByFile.add(number);
  reachedByTest.add(number);
  return number === flipped ? !value : value;
};

beforeEach(({ task, skip }) => {
  reachedByTest.clear();
  if (chosenTests[task.file.id]?.includes(task.id) === false) skip();
});

afterEach(({ task }) => {
  task.meta.reached = [...reachedByTest];
});

// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a destructured first argument.
afterAll(({}, file) => {
  file.meta.reached = [...reachedByFile];
});
