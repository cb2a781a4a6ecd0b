import type { StringMap } from '../../common/string-map.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { crontabsTag } from '../nodes/targets.ts';
import type { CrontabSwitch } from './crontab-switches.ts';

/** Whether admins may manage the crontabs of this node's host. */
export const managesCrontabs = ({ tags }: { readonly tags: StringMap }): boolean => tags[crontabsTag] === 'on';

/** Returns the moves of lines that are not complete. */
export const openSwitches = (state: Pick<StateReads, 'list'>): readonly CrontabSwitch[] =>
  state.list('crontabSwitches').filter(({ returnedAtMs }) => returnedAtMs === null);
