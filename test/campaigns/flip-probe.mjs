// `npm run campaign flips` loads this before each test file. It inverts the condition with the number in `FLIP`, and
// tells the campaign which conditions the file has reached.
import { afterAll } from 'vitest';

const flipped = Number(process.env.FLIP);
const reached = new Set();

globalThis[Symbol.for('flip')] = (number, value) => {
  reached.add(number);
  return number === flipped ? !value : value;
};

// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a destructured first argument.
afterAll(({}, file) => {
  file.meta.reached = [...reached];
});
