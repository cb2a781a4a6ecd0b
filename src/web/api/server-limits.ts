/**
 * Limits of the server that also apply to the web interface. It can't import them, so a test compares them with
 * those of the server.
 */
export const acknowledgementCharacters = 500;
export const bulkChangeNames = 10_000;
export const catchupCap = 100;
export const attemptsPerJob = 100;
export const leaseMs = 20_000;
export const leaseGraceMs = 10_000;
export const listedLaunches = 10_000;
export const maxCountedHeldDueTimes = 100;
export const maxRetentionCount = 10_000;
export const pauseReasonCharacters = 200;

/** Maximum number of rows of each group in `GET /v1/attention`. */
export const attentionRows = 2_000;
