import { it } from 'vitest';
import { cells, titleOf } from './table/cells.ts';
import { checkCell } from './table/check-cell.ts';

for (const cell of cells) it(titleOf(cell), { timeout: 120_000 }, () => checkCell(cell));
