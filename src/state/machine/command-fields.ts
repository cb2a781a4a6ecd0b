// Fields that the commands of several subjects have.

import type { JobName, WallMs, WallNs } from '../../common/units.ts';
import { amount, instant, long, nullable, text } from '../../encoding/shapes.ts';

export const job = text<JobName>();
export const wallMs = amount<WallMs>();
export const wallNs = long<WallNs>();

/** The job's next due time after this command, which the API returns as `next`. Null for never. */
export const next = nullable(instant);
