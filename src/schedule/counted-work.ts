/** What this thread has computed so far. Tests limit how much a turn of an actor may add. */
export const countedWork = { dueTimes: 0, calendars: 0 };
