import { existsSync } from 'node:fs';
import { win32 } from 'node:path';

/**
 * Removes the folders of PowerShell 7 from `PSModulePath`, which contains them if the agent was started from that shell.
 * Windows PowerShell 5.1 would try to load their modules instead of its own, and then lack even basic cmdlets.
 * PowerShell 7 adds its folders again when it starts (about_PSModulePath).
 */
export function withoutModulesOfPwsh(modulePath: string, exists: (path: string) => boolean = existsSync): string {
  // Network paths aren't checked, because that could block this thread.
  const isOfPwsh = (folder: string): boolean =>
    /\\(?:Documents|Program Files)\\PowerShell\\Modules\\?$/i.test(folder) ||
    (/^[a-z]:.*\\Modules\\?$/i.test(folder) && exists(win32.join(folder, '..', 'pwsh.exe')));
  return modulePath
    .split(';')
    .filter((folder) => !isOfPwsh(folder))
    .join(';');
}
