/** The text that the user has pasted into the job form. It may contain passwords, so it is only kept in memory. */
export const pastedCrontab = { text: '' };
