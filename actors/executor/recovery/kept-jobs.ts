import { dataDirectoryKey } from '../../../src/store/data-directory.ts';
import type { StopOrder } from '../guard.ts';
import { keeperFolders, keepersDirectoryOf } from '../keeper/folders.ts';
import { endKeeper } from '../keeper/processes.ts';
import { stopLeftJobs } from '../left-jobs.ts';
import { readJournal } from '../open-journal.ts';

/** Called before a server starts without an executor. Nobody can take over what its keepers run, or limit their lease. */
export async function endKeptJobs(place: Omit<StopOrder, 'epoch'>): Promise<void> {
  const folders = keeperFolders(keepersDirectoryOf(place.dataDirectory));
  if (folders.length === 0) return;
  const { entries } = await readJournal(place.dataDirectory);
  const running = entries.filter(({ end }) => end === null);
  await stopLeftJobs(running, place);
  const nodeKey = dataDirectoryKey(place.dataDirectory);
  await Promise.all(folders.map((folder) => endKeeper(folder, nodeKey)));
}
