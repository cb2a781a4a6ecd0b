/**
 * Cells in which Carillon is wrong, by their titles, with exactly the faults that the table finds. The test fails if one
 * of them is fixed, so that it is then removed here.
 */
export const knownFaults: Readonly<Record<string, readonly string[]>> = {
  'stop: a due time that counts, waiting': ['waiting work is dropped instead of listed'],
  'stop --waiting: a due time that counts, waiting': ['waiting work is dropped instead of listed'],
  'stop --waiting during a pause: a due time that counts, upcoming': ['upcoming work is dropped instead of listed'],
  'stop --waiting during a pause: a step of a chain, upcoming': ['upcoming work is dropped instead of listed'],
};
