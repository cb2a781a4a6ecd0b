import { expect, it } from 'vitest';
import { withoutModulesOfPwsh } from '../../../../../src/platform/windows/module-path.ts';

it('jobs inherit the module folders of Windows PowerShell and of other programs, but not those of PowerShell 7', () => {
  const programs = ['C:\\Program Files\\PowerShell\\7\\pwsh.exe', 'D:\\portable\\pwsh.exe'];
  const ofPwsh = [
    'C:\\Users\\ann\\Documents\\PowerShell\\Modules',
    'C:\\Program Files\\PowerShell\\Modules',
    'C:\\Program Files\\PowerShell\\7\\Modules',
    'D:\\portable\\Modules\\',
  ];
  const others = [
    'C:\\Program Files\\WindowsPowerShell\\Modules',
    'C:\\Windows\\system32\\WindowsPowerShell\\v1.0\\Modules',
    'C:\\Program Files (x86)\\Microsoft SQL Server\\150\\Tools\\PowerShell\\Modules\\',
    '\\\\files\\Modules',
  ];
  const modulePath = [...ofPwsh, ...others].join(';');
  expect(withoutModulesOfPwsh(modulePath, (path) => programs.includes(path))).toBe(others.join(';'));
});
