/**
 * Metadata key of jobs that were imported from a crontab. It contains the node and the crontab, such as
 * `web1:/etc/crontab`. The next import uses it to find jobs whose line was removed.
 */
export const crontabKey = 'crontab';
