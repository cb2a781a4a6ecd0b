/** Whether a text has a line with a schedule of cron, followed by a command. */
export const hasCrontabLine = (text: string): boolean =>
  /^\s*(?:@[a-z]+|[\d*][\d*,/-]*(?:[ \t]+[\w*,/-]+){4})[ \t]+\S/m.test(text);

/** Whether a schedule is followed by a path. A sixth field of cron never begins with a slash, a dot or a tilde. */
export const endsWithCommand = (schedule: string): boolean => /^\s*(?:\S+[ \t]+){5}(?:\S+[ \t]+)*[/.~]/.test(schedule);
