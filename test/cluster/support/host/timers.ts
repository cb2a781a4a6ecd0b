import type { Guest } from './guest.ts';

/**
 * Installs a service with a timer that fires once, and waits until the service has ended. `lines` are added to the
 * service as `systemctl edit` would.
 */
export async function fireTimer(guest: Guest, name: string, settings: string, lines = ''): Promise<void> {
  const unit = `/etc/systemd/system/${name}`;
  const write = (file: string, text: string): string => `cat >${file} <<'END'\n${text}\nEND`;
  const script = [
    `mkdir -p ${unit}.service.d`,
    write(`${unit}.service`, `[Service]\nType=oneshot\n${settings}`),
    write(`${unit}.service.d/override.conf`, lines),
    write(`${unit}.timer`, '[Timer]\nOnActiveSec=1\nAccuracySec=1\nOnCalendar=2099-01-01'),
    `systemctl start ${name}.timer`,
  ];
  await guest.sh(script.join('\n'));
  const property = (key: string): string => `"$(systemctl show -P ${key} ${name}.service)"`;
  await guest.until(`[ ${property('InactiveEnterTimestampMonotonic')} != 0 ]`);
}
