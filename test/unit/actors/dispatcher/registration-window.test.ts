import { expect, it } from 'vitest';
import { limits, RegistrationWindow } from '../../../../actors/dispatcher/core/registration-window.ts';
import { monoMs } from '../../../../src/common/units.ts';

function windowOfRestartedServer(): RegistrationWindow {
  const window = new RegistrationWindow();
  window.begin(monoMs(0));
  window.isRejoining = true;
  window.expect(1, 0);
  return window;
}

it('a restarted server that only knows itself launches nothing until it has looked for its former members', () => {
  const window = windowOfRestartedServer();
  window.tryEnd(monoMs(limits.registrationMs), 0);
  expect(window.isOver).toBe(false);
  window.isRejoining = false;
  window.expect(3, 0);
  window.tryEnd(monoMs(limits.registrationMs + 1), 0);
  expect(window.isOver).toBe(true);
});

it('it launches anyway if that search never ends', () => {
  const window = windowOfRestartedServer();
  window.tryEnd(monoMs(limits.firstWorkerMs), 0);
  expect(window.isOver).toBe(true);
});
