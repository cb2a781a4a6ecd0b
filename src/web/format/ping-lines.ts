/** Where a job that sends pings can run. */
export const pingPlaces = ['Crontab', 'systemd', 'GitHub Actions', 'PowerShell'] as const;
export type PingPlace = (typeof pingPlaces)[number];

/** Sends POST, which every heartbeat accepts. It prints nothing, because cron would send that by email. */
const curl = 'curl -fsS -m 10 --retry 3 -o /dev/null -d ""';

/** Returns the five time fields of a crontab, or their names if the schedule can't be written in that way. */
const cronFields = (schedule: string): string =>
  /^0 ((?:[\d*,/-]+ ){4}(?:[\d*,/-]|MON|TUE|WED|THU|FRI|SAT|SUN)+)$/i.exec(schedule)?.[1] ??
  'MINUTE HOUR DAY MONTH WEEKDAY';

/** Returns lines that report the start and the result of `your-command`, which still runs if a ping fails. */
export function pingLines(place: PingPlace, url: string, schedule: string): string {
  const [inCron, inUnit] = [url.replaceAll('%', '\\%'), url.replaceAll('%', '%%')];
  const lines: Readonly<Record<PingPlace, readonly string[]>> = {
    Crontab: [`${cronFields(schedule)} ${curl} "${inCron}/start"; your-command; ${curl} "${inCron}/$?"`],
    systemd: [
      '[Service]',
      'Type=oneshot',
      `ExecStartPre=-${curl} "${inUnit}/start"`,
      'ExecStart=your-command',
      `ExecStopPost=-sh -c 'end=fail; [ "$$SERVICE_RESULT" = success ] && end=0; ${curl} "${inUnit}/$$end"'`,
    ],
    'GitHub Actions': [
      '# Store the URL as the secret PING_URL of the repository.',
      `- run: ${curl} "\${{ secrets.PING_URL }}/start" || true`,
      '- run: your-command',
      '- if: always()',
      `  run: ${curl} "\${{ secrets.PING_URL }}/\${{ job.status == 'success' && '0' || 'fail' }}"`,
    ],
    PowerShell: [
      `try { Invoke-RestMethod -Method Post -TimeoutSec 10 "${url}/start" } catch { Write-Warning $_ }`,
      "$end = 'fail'",
      "try { your-command; if ($?) { $end = '0' } }",
      `finally { Invoke-RestMethod -Method Post -TimeoutSec 10 "${url}/$end" }`,
    ],
  };
  return lines[place].join('\n');
}
