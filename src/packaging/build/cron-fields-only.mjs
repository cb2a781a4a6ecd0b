// `src/schedule/cron-extensions.ts` only reads the fields that cron-parser has parsed. Most of that package, with the
// library luxon, computes due times, and six threads would load it.

const replacements = {
  'CronExpression.js': 'exports.CronExpression = class { constructor(fields) { this.fields = fields; } };',
  'CronDate.js': 'exports.DAYS_IN_MONTH = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];',
};
const replaced = /[\\/]cron-parser[\\/]dist[\\/](CronExpression\.js|CronDate\.js)$/;

/** A plugin for rolldown that reduces these two modules to what the parser needs. */
export const cronFieldsOnly = {
  name: 'cron-fields-only',
  load: { filter: { id: replaced }, handler: (id) => replacements[replaced.exec(id)[1]] },
};
