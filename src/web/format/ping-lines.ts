/** Where a job that sends pings can run. */
export const pingPlaces = ['Crontab', 'systemd', 'GitHub Actions', 'PowerShell'] as const;
export type PingPlace = (typeof pingPlaces)[number];

/** Sends POST, which every heartbeat accepts. It prints nothing, because cron would send that by email. */
const curl = 'curl -fsS -m 10 --retry 3 --retry-connrefused -o /dev/null -d ""';

const lastOfFields = ['59', '23', '31', '12', '6'] as const;

/** Returns the five time fields of a crontab, or their names if the schedule can't be written in that way. */
function cronFields(schedule: string): string {
  const fields = /^0 ((?:[\d*,/-]+ ){4}(?:[\d*,/-]|MON|TUE|WED|THU|FRI|SAT|SUN)+)$/i.exec(schedule)?.[1];
  if (fields === undefined) return 'MINUTE HOUR DAY MONTH WEEKDAY';
  // Cron only accepts a step after a range, so `5/15` becomes `5-59/15`.
  const withRanges = (field: string, at: number): string =>
    field.replace(/(^|,)(\d+)\//g, `$1$2-${lastOfFields[at]}/`).replace(/(^|,)([a-z]+)\//gi, '$1$2-SAT/');
  return fields.split(' ').map(withRanges).join(' ');
}

/** Returns lines that report the start and the result of `your-command`, which still runs if a ping fails. */
export function pingLines(place: PingPlace, url: string, schedule: string): string {
  const [inCron, inUnit] = [url.replaceAll('%', '\\%'), url.replaceAll('%', '%%')];
  const lines: Readonly<Record<PingPlace, readonly string[]>> = {
    Crontab: [
      `${cronFields(schedule)} ${curl} "${inCron}/start"; your-command; code=$?; ${curl} "${inCron}/$code"; exit $code`,
    ],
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
      `  run: ${curl} "\${{ secrets.PING_URL }}/\${{ job.status == 'success' && '0' || 'fail' }}" || true`,
    ],
    PowerShell: [
      `try { Invoke-RestMethod -Method Post -TimeoutSec 10 "${url}/start" } catch { Write-Warning $_ }`,
      "$end = 'fail'",
      // `$?` is true after a script that doesn't call `exit`, even if its cmdlets or its last program have failed.
      "$ErrorActionPreference = 'Stop'; $global:LASTEXITCODE = 0",
      "try { your-command; if ($? -and $LASTEXITCODE -eq 0) { $end = '0' } }",
      `finally { try { Invoke-RestMethod -Method Post -TimeoutSec 10 "${url}/$end" } catch { Write-Warning $_ } }`,
      "if ($end -ne '0') { exit 1 }",
    ],
  };
  return lines[place].join('\n');
}
