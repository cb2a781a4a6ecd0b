import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { stopLeftJobs } from '../../../../actors/executor/left-jobs.ts';
import { StopNotes } from '../../../../actors/executor/stop-notes.ts';
import { type AttemptId, wallNs } from '../../../../src/common/units.ts';
import { dataDirectoryKey } from '../../../../src/store/data-directory.ts';
import { needsProc } from '../../../support/processes/programs.ts';
import { ShellJobs } from '../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const polite = { shell: 'true', command: 'trap "exit 0" TERM; echo begun; while :; do sleep 0.05; done' };

describe('a program that exits with 0 after TERM', needsProc, () => {
  let folder: TemporaryFolder;
  let jobs: ShellJobs;

  beforeEach(() => {
    folder = new TemporaryFolder();
    jobs = new ShellJobs({ mode: 'spawn', nodeKey: dataDirectoryKey(folder.path) });
  });

  afterEach(async () => {
    await jobs.close();
    folder.remove();
  });

  async function begin() {
    const job = jobs.start(polite);
    await job.saw('begun');
    return job;
  }

  function stopByGuard(): Promise<void> {
    const entry = { job: null, executor: 'shell', startedAtNs: wallNs(0n), process: null, end: null };
    const entries = [1, 2].map((count) => ({ ...entry, id: jobs.idOf(count) as AttemptId }));
    return stopLeftJobs(entries, { dataDirectory: folder.path, containerSocket: '' });
  }

  it('gets a note from the guard, unlike a job that has already ended', async () => {
    const { ended } = await begin();
    await jobs.record({ command: 'true' });
    await stopByGuard();
    await ended;
    const notes = new StopNotes(folder.path);
    expect([notes.has(jobs.idOf(1)), notes.has(jobs.idOf(2))]).toEqual([true, false]);
    notes.retain([]);
    expect(notes.has(jobs.idOf(1))).toBe(false);
  });

  it("is killed by the guard if the note can't be written", async () => {
    folder.write('stopped', 'not a folder');
    const { ended } = await begin();
    await stopByGuard();
    expect(await ended).toMatchObject({ success: false, error: 'signal: killed' });
  });

  it('has not ended before a stop that finds it', async () => {
    const { handle, ended } = await begin();
    handle.stop(60_000);
    expect(await ended).not.toHaveProperty('hadEndedBeforeStop');
  });

  it('has ended before a stop if the node only notices that afterwards', async () => {
    const job = jobs.start({ shell: 'true', command: 'trap "exit 0" TERM; echo begun; while :; do :; done' });
    await job.saw('begun');
    const { pid } = await job.started;
    process.kill(pid, 'SIGTERM');
    // Like a frozen node, this thread handles no event until the process is a zombie.
    while (!readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') Z '));
    job.handle.stop(60_000);
    expect(await job.ended).toMatchObject({ success: true, hadEndedBeforeStop: true });
  });
});
