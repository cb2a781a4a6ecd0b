/** The seed of this test run, from which all random input is derived. Bundled simulations may run without one. */
export const runSeed = Number(process.env.TEST_SEED ?? '1');
