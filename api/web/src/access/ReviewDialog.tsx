import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { accessText as text, commonText } from '../messages';
import { ReadersNotice } from '../sharing/SharingMarks';
import { AccessPreview } from './AccessPreview';
import type { Question } from './confirm';

export default function ReviewDialog(props: Question) {
  const { changes = [], preview, submitLabel, description, warning, isUnchecked, resolve } = props;
  const readers = [...new Set(props.outsiders?.map(({ sentence }) => sentence))].join(' ');
  const footer = (
    <>
      <Button data-autofocus onClick={() => resolve(false)}>
        {commonText.cancel}
      </Button>
      <Button variant="primary" onClick={() => resolve(true)}>
        {submitLabel}
      </Button>
    </>
  );
  return (
    <Dialog title={text.review} footer={footer} onClose={() => resolve(false)}>
      <div className="choices">
        {description && <p>{description}</p>}
        {warning && <p className="notice notice-warning">{warning}</p>}
        {isUnchecked && <p className="notice notice-warning">{text.failed('')}</p>}
        <ReadersNotice readers={readers} />
      </div>
      <AccessPreview changes={changes} known={preview} />
    </Dialog>
  );
}
