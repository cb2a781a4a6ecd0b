import { Link } from 'wouter';
import { Icon } from '../../../components/icon.tsx';

export const ActivityLink = () => (
  <Link className="button plain" href="/activity">
    <Icon name="clock" />
    Activity
  </Link>
);
