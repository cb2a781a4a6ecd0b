// Runs before each test file, and adds a folder that names this file to PATH. Other variables wouldn't reach the
// processes of jobs.
import { delimiter, relative } from 'node:path';
import { expect } from 'vitest';

const { TEST_PROCESS_MARK: mark, PATH = '' } = process.env;
if (mark !== undefined) {
  const folders = PATH.split(delimiter).filter((folder) => !folder.startsWith(mark));
  process.env.PATH = [...folders, mark + relative(process.cwd(), expect.getState().testPath)].join(delimiter);
}
