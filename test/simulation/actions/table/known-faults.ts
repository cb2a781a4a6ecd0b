/**
 * Cells in which Carillon is wrong, by their titles, with exactly the faults that the table finds. The test fails if one
 * of them is fixed, so that it is then removed here.
 */
export const knownFaults: Readonly<Record<string, readonly string[]>> = {};
