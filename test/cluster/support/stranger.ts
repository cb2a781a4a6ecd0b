import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';

/** The ID of a user and a group that own nothing. */
export const STRANGER = 54_321;

/** Runs a program as another user of this machine. Only root can do that. `out` includes stderr. */
export async function asStranger(program: string, ...args: readonly string[]): Promise<{ code: number; out: string }> {
  const child = spawn(program, args, { uid: STRANGER, gid: STRANGER, cwd: '/', env: { PATH: process.env.PATH } });
  const [out, error, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return { code, out: out + error };
}
