//! Every public path of the first release still resolves. The test passes if this file compiles.
#![allow(unused_imports)]

use lookback_checker::contract::{
    Anchor as _, Around as _, Contract as _, ContractError as _, Grade as _, Joint as _,
    Promise as _, SECOND_US as _, Scope as _,
};
use lookback_checker::history::{
    Artefact as _, Call as _, ClockMove as _, End as _, Entry as _, Estimate as _, Fault as _,
    Header as _, History as _, HistoryError as _, IndexContents as _, Latency as _,
    OperationStats as _, Place as _, Problem as _, Reader as _, Return as _, Stats as _,
    Table as _, Tally as _, Truncation as _, VERSION as _, append_line as _, read as _,
    to_lines as _,
};
use lookback_checker::item::{State as _, Verdict as _, judge_item as _};
use lookback_checker::judge::{Options as _, judge as _, judge_trace as _};
use lookback_checker::picture::scale::{Break as _, Room as _, Scale as _};
use lookback_checker::picture::{Glyphs as _, Meta as _, html as _, svg as _, text as _};
use lookback_checker::register::search::{Searched as _, order as _, search as _};
use lookback_checker::register::windows::{
    Instants as _, Windows as _, intersection as _, merged as _,
};
use lookback_checker::register::zones::Zones as _;
use lookback_checker::register::{
    ABSENT as _, Changes as _, Effect as _, NoChanges as _, OPEN as _, Op as _, Order as _,
    Solver as _, ValueId as _,
};
use lookback_checker::trace::{
    Builder as _, CallOf as _, Clock as _, IndexTaken as _, ItemChanges as _, ItemOf as _,
    Placed as _, SourceOf as _, TableSpan as _, Taken as _, Tie as _, Trace as _, Values as _,
};
use lookback_checker::verdict::{
    Applied as _, Fact as _, Outcome as _, Remark as _, Role as _, Rule as _, Source as _,
    Unknown as _, Verdict as _, Violation as _, Witness as _,
};
use lookback_checker::{
    Contract as _, History as _, Options as _, Outcome as _, Verdict as _, Violation as _,
    Witness as _,
};
use lookback_conformance::aws::chain::{NoCredentials as _, credentials as _};
use lookback_conformance::aws::clean::{Cleaned as _, clean as _, look as _};
use lookback_conformance::aws::consent::Bill as _;
use lookback_conformance::aws::guard::{Ended as _, clean_up as _, run as _};
use lookback_conformance::aws::names::{
    PREFIX as _, Standing as _, Wanted as _, now_ms as _, started_ms as _,
};
use lookback_conformance::aws::pace::{Pacer as _, per_second as _};
use lookback_conformance::aws::target::Careful as _;
use lookback_conformance::bind::compute::{check as _, value as _};
use lookback_conformance::bind::records::{apply as _, compose as _, differences as _};
use lookback_conformance::bind::text::{Piece as _, pieces as _};
use lookback_conformance::bind::{BindError as _, Bindings as _, mentions as _};
use lookback_conformance::case::check::problems as _;
use lookback_conformance::case::error::CaseError as _;
use lookback_conformance::case::expectation::{
    Crc as _, CrcMode as _, Expectation as _, OneOrMany as _, Quantity as _,
};
use lookback_conformance::case::files::{
    Compress as _, ExportStep as _, ObjectStep as _, ObjectsStep as _, PutStep as _,
};
use lookback_conformance::case::lint::{
    Finding as _, cases as _, idle_records as _, open_clauses as _,
};
use lookback_conformance::case::load::parse as _;
use lookback_conformance::case::locate::Places as _;
use lookback_conformance::case::names::{ALWAYS as _, TABLE_MEMBERS as _, unbound as _};
use lookback_conformance::case::operations::{
    OPERATIONS as _, distance as _, is_known as _, nearest as _,
};
use lookback_conformance::case::schema::text as _;
use lookback_conformance::case::step::{
    CallStep as _, EachStep as _, ItemsStep as _, LetStep as _, OtherCaller as _, PagesStep as _,
    Raw as _, Step as _, TableStep as _, VERBS as _, WaitStep as _,
};
use lookback_conformance::case::table::TableSpec as _;
use lookback_conformance::case::{
    CallStep as _, Case as _, Crc as _, EachStep as _, Expectation as _, ExportStep as _,
    ItemsStep as _, LetStep as _, Need as _, ObjectStep as _, ObjectsStep as _, OneOrMany as _,
    PagesStep as _, PutStep as _, Quantity as _, Raw as _, Step as _, TableSpec as _,
    TableStep as _, WaitStep as _,
};
use lookback_conformance::cli::args::{
    AwsArgs as _, CasesArgs as _, CheckArgs as _, ClausesArgs as _, Cli as _, Command as _,
    Profile as _, SchemaArgs as _, SchemaOf as _, Seconds as _, SweepArgs as _, TableArgs as _,
};
use lookback_conformance::cli::{INTERRUPTED as _, NOT_MADE as _, NotMade as _, main as _};
use lookback_conformance::corpus::clause::{Clause as _, How as _, Observe as _, Strength as _};
use lookback_conformance::corpus::record::{Conflict as _, Record as _};
use lookback_conformance::corpus::source::Source as _;
use lookback_conformance::corpus::{
    Clause as _, Conflict as _, Corpus as _, CorpusError as _, Record as _, Source as _,
    Strength as _,
};
use lookback_conformance::expectations::standing::{Rules as _, Standing as _};
use lookback_conformance::expectations::{Expectations as _, Expected as _, Standing as _};
use lookback_conformance::explain::{quote as _, script as _};
use lookback_conformance::explore::agreement::{
    Agreement as _, SIDES as _, agreements as _, text as _,
};
use lookback_conformance::explore::campaign::{
    Example as _, Found as _, Make as _, Pair as _, Plan as _, Seen as _, Watch as _, explore as _,
};
use lookback_conformance::explore::case_file::{name as _, text as _};
use lookback_conformance::explore::coverage::{
    ACCEPTED_PERCENT_MIN as _, Counted as _, Coverage as _, OPERATIONS as _, STEPS_JUDGED_MIN as _,
};
use lookback_conformance::explore::difference::{Cause as _, Kind as _, between as _};
use lookback_conformance::explore::execute::{Difference as _, Executed as _, execute as _};
use lookback_conformance::explore::known::{
    Class as _, Judged as _, Known as _, Matchers as _, Measured as _,
};
use lookback_conformance::explore::message::{Permitted as _, template as _};
use lookback_conformance::explore::normalise::answer as _;
use lookback_conformance::explore::report::{About as _, Line as _, Report as _};
use lookback_conformance::explore::shrink::{Shrunk as _, shrink as _};
use lookback_conformance::explore::side::{Outcome as _, Side as _, raw as _};
use lookback_conformance::explore::table::{MARKS as _, markdown as _};
use lookback_conformance::pattern::check::{check as _, check_regex as _};
use lookback_conformance::pattern::difference::{Difference as _, shortened as _, shown as _};
use lookback_conformance::pattern::item::{differs as _, equal as _, has as _};
use lookback_conformance::pattern::{
    Difference as _, check_regex as _, differences as _, matches as _,
};
use lookback_conformance::report::compare::{Column as _, MARKS as _, markdown as _, placed as _};
use lookback_conformance::report::figures::Figures as _;
use lookback_conformance::report::json::{schema as _, text as _};
use lookback_conformance::report::junit::text as _;
use lookback_conformance::report::terminal::{details as _, headline as _, table as _, text as _};
use lookback_conformance::report::{
    About as _, Capability as _, CaseReport as _, Figures as _, Report as _, TargetReport as _,
};
use lookback_conformance::resume::error::ResumeError as _;
use lookback_conformance::resume::file::{StateFile as _, VERSION as _};
use lookback_conformance::resume::keeper::Keeper as _;
use lookback_conformance::resume::state::{
    About as _, Entry as _, Stage as _, Stands as _, State as _, Waiting as _, hash as _,
};
use lookback_conformance::resume::{About as _, Keeper as _, ResumeError as _, Waiting as _};
use lookback_conformance::run::answer::Answer as _;
use lookback_conformance::run::judge::{bound as _, differences as _};
use lookback_conformance::run::verdict::{
    CONTINUED_LATE as _, CUT_SHORT as _, CaseRun as _, Failure as _, NOT_SHOWN as _, Observed as _,
    Verdict as _,
};
use lookback_conformance::run::{
    Answer as _, CaseRun as _, Failure as _, Lost as _, Observed as _, Options as _, Shared as _,
    Verdict as _, run_case as _, run_many as _,
};
use lookback_conformance::s3::export::{begin as _, write as _};
use lookback_conformance::s3::import::read as _;
use lookback_conformance::s3::office::{Office as _, is_due as _, work_off as _};
use lookback_conformance::s3::place::Place as _;
use lookback_conformance::s3::refusal::Refusal as _;
use lookback_conformance::s3::store::{
    Bucket as _, Bytestream as _, ObjectInfo as _, OpenError as _, Store as _,
};
use lookback_conformance::s3::{
    Connector as _, ObjectInfo as _, Office as _, OpenError as _, Place as _, Refusal as _,
    Store as _, Upload as _, etag_of_parts as _, is_due as _, work_off as _,
};
use lookback_conformance::serve::{Args as _, ChoiceMode as _, ThrottlingMode as _, run as _};
use lookback_conformance::server::backend::Backend as _;
use lookback_conformance::server::clock::{
    Clock as _, ClockError as _, ClockKind as _, seconds_text as _,
};
use lookback_conformance::server::control::{
    BODY_BYTES_MAX as _, PATH as _, apply as _, error_body as _, show as _,
};
use lookback_conformance::server::http::{
    BODY_BYTES_MAX as _, HEAD_BYTES_MAX as _, State as _, router as _,
};
use lookback_conformance::server::s3::Front as _;
use lookback_conformance::server::s3::request::{Signer as _, is_s3 as _, plain as _};
use lookback_conformance::server::{Config as _, Error as _, Running as _, Server as _};
use lookback_conformance::signals::Signals as _;
use lookback_conformance::soak::artefact::{Bands as _, Driver as _, Notes as _, create as _};
use lookback_conformance::soak::caller::{CALL_HEADER as _, Caller as _, micros as _, set as _};
use lookback_conformance::soak::client::run as _;
use lookback_conformance::soak::estimate::{Estimator as _, Told as _, date_us as _};
use lookback_conformance::soak::faults::draw::{Fate as _, fate as _};
use lookback_conformance::soak::faults::proxy::Proxy as _;
use lookback_conformance::soak::faults::restart::{Restart as _, restart_within as _};
use lookback_conformance::soak::pacer::{Pacer as _, stands_still as _};
use lookback_conformance::soak::recorder::{Ended as _, Recorder as _, raw as _};
use lookback_conformance::soak::run::{
    Plan as _, Progress as _, Recorded as _, SoakError as _, soak as _,
};
use lookback_conformance::soak::time::{Awake as _, Time as _};
use lookback_conformance::soak::{Plan as _, Recorded as _, soak as _};
use lookback_conformance::target::buckets::{
    Buckets as _, Fetched as _, Listed as _, Local as _, Remote as _, Trouble as _,
};
use lookback_conformance::target::clock::{MovableClock as _, PATH as _};
use lookback_conformance::target::endpoint::Endpoint as _;
use lookback_conformance::target::http::{
    ANSWER_S_MAX as _, CONNECT_S_MAX as _, Plain as _, PlainAnswer as _, chain as _, client as _,
    of_connector as _, tls_client as _,
};
use lookback_conformance::target::model::Model as _;
use lookback_conformance::target::one_clock::check as _;
use lookback_conformance::target::reference::{Reference as _, StartError as _, start as _};
use lookback_conformance::target::wire::Exchange as _;
use lookback_conformance::target::{
    Caller as _, Description as _, Identities as _, RawAnswer as _, Request as _, Target as _,
    Unreachable as _,
};
use lookback_conformance::traces::{
    Expected as _, Judged as _, Promise as _, Replayed as _, all_as_before as _, replay as _,
    text as _,
};
use lookback_conformance::verify_export::compare::{
    DifferenceKind as _, Differences as _, Found as _, Law as _, Side as _, Stands as _,
    compare as _,
};
use lookback_conformance::verify_export::finding::{Check as _, Finding as _, Findings as _};
use lookback_conformance::verify_export::inflate::{
    Damage as _, Ending as _, Inflater as _, Piece as _, Step as _,
};
use lookback_conformance::verify_export::lookup::{
    AttributeDifference as _, Difference as _, Location as _, tell as _,
};
use lookback_conformance::verify_export::manifests::{DataFile as _, Export as _, load as _};
use lookback_conformance::verify_export::objects::{Listed as _, Object as _, Objects as _};
use lookback_conformance::verify_export::place::{Place as _, S3 as _};
use lookback_conformance::verify_export::pool::{Work as _, run as _};
use lookback_conformance::verify_export::report::{
    Comparison as _, ExportRead as _, ExportReport as _, Report as _,
};
use lookback_conformance::verify_export::scan::{Scan as _, Totals as _};
use lookback_conformance::verify_export::spill::{
    IMAGES_BYTES as _, Kept as _, NoRoom as _, PARTS as _, PLAIN_BYTES as _, Spill as _, Spot as _,
    Taken as _, Writer as _,
};
use lookback_conformance::verify_export::text::text as _;
use lookback_conformance::verify_export::verify::{Options as _, verify as _};
use lookback_conformance::verify_export::{Options as _, Report as _};
use lookback_formats::import::{
    Compression as _, CsvSource as _, ImportSource as _, SourceItems as _,
};
use lookback_formats::laws::{
    Changes as _, Departure as _, Difference as _, Gathered as _, ImageChange as _,
    ImportCounts as _, ImportDeparture as _, KeyNames as _, Table as _, changes_of as _,
    composed as _, composed_effect as _, composed_key as _, formats_agree as _, imported as _,
    key_text as _, later_full as _, later_full_key as _, quiet_backup as _, restored as _,
    same_items as _, same_key as _, table_of as _,
};
use lookback_formats::manifest::{
    ExportKind as _, FileEntry as _, ManifestTime as _, Summary as _, View as _,
};
use lookback_formats::verify::{
    Digest as _, ETag as _, KeyKinds as _, RecordRules as _, Scanned as _, Shape as _,
    entry_faults as _, summary_faults as _,
};
use lookback_formats::{
    DATA_FILES as _, ExportPlan as _, Format as _, FormatError as _, Md5 as _, Md5Writer as _,
    RecordReader as _, Sink as _, part_etag as _, write_export as _,
};
use lookback_protocol::error::{CancellationReason as _, ErrorCode as _, ServiceError as _};
use lookback_protocol::export::{
    Change as _, ExportLayout as _, ExportRecord as _, ExportRecords as _,
    INCREMENTAL_BILLED_BYTES_MIN as _,
};
use lookback_protocol::expression::apply_update::Applied as _;
use lookback_protocol::expression::condition::{Comparator as _, Condition as _, Operand as _};
use lookback_protocol::expression::key_condition::{KeyCondition as _, KeyTerms as _};
use lookback_protocol::expression::legacy::{
    AttributeUpdates as _, Conditions as _, KeyConditions as _, LegacyWrite as _,
    WriteParameters as _, attributes_to_get as _, check_not_mixed as _,
};
use lookback_protocol::expression::path::{Path as _, Step as _};
use lookback_protocol::expression::placeholders::Placeholders as _;
use lookback_protocol::expression::projection::Projection as _;
use lookback_protocol::expression::reserved_words::is_reserved as _;
use lookback_protocol::expression::update::{
    Action as _, Change as _, Notation as _, SetOperand as _, SetValue as _, Update as _,
};
use lookback_protocol::expression::{
    Applied as _, Condition as _, EXPRESSION_BYTES_MAX as _, ExpressionKind as _,
    IN_OPERANDS_MAX as _, KeyCondition as _, OPERATORS_MAX as _, Path as _, Placeholders as _,
    Projection as _, Update as _, evaluate as _,
};
use lookback_protocol::item_op::delete::{admit as _, apply as _};
use lookback_protocol::item_op::get::{admit as _, apply as _};
use lookback_protocol::item_op::put::{admit as _, apply as _};
use lookback_protocol::item_op::update::{admit as _, apply as _};
use lookback_protocol::item_op::{Guard as _, IndexKey as _, ItemRules as _, ReturnValues as _};
use lookback_protocol::key::{
    HASH_KEY_BYTES_MAX as _, Key as _, KeyAttribute as _, KeyRange as _, KeySchema as _,
    KeyType as _, RANGE_KEY_BYTES_MAX as _, RangeCondition as _, empty_key_value as _,
};
use lookback_protocol::number::{
    MAGNITUDE_MAX as _, MAGNITUDE_MIN as _, Number as _, NumberError as _,
    SIGNIFICANT_DIGITS_MAX as _,
};
use lookback_protocol::shape::{
    Api as _, ApiOperation as _, Bounds as _, Kind as _, Member as _, Pattern as _, Shape as _,
    api as _, parse as _,
};
use lookback_protocol::value::{
    AttributeValue as _, Attributes as _, ITEM_SIZE_BYTES_MAX as _, Item as _,
    NESTING_LEVELS_MAX as _, item_size_bytes as _,
};
use lookback_protocol::wire::backup::{
    BackupDescription as _, BackupDetails as _, BackupSummary as _, CreateBackupInput as _,
    CreateBackupOutput as _, DeleteBackupInput as _, DeleteBackupOutput as _,
    DescribeBackupInput as _, DescribeBackupOutput as _, GlobalSecondaryIndexInfo as _,
    ListBackupsInput as _, ListBackupsOutput as _, LocalSecondaryIndexInfo as _,
    SourceTableDetails as _, SourceTableFeatureDetails as _, VectorIndexInfo as _,
};
use lookback_protocol::wire::batch::{
    BatchGetItemInput as _, BatchGetItemOutput as _, BatchWriteItemInput as _,
    BatchWriteItemOutput as _, DeleteRequest as _, KeysAndAttributes as _, PutRequest as _,
    WriteRequest as _,
};
use lookback_protocol::wire::capacity::{
    Capacity as _, ConsumedCapacity as _, ItemCollectionMetrics as _, VectorCapacity as _,
};
use lookback_protocol::wire::continuous_backups::{
    ContinuousBackupsDescription as _, DescribeContinuousBackupsInput as _,
    DescribeContinuousBackupsOutput as _, PointInTimeRecoveryDescription as _,
    PointInTimeRecoverySpecification as _, UpdateContinuousBackupsInput as _,
    UpdateContinuousBackupsOutput as _,
};
use lookback_protocol::wire::endpoint::{
    DescribeEndpointsRequest as _, DescribeEndpointsResponse as _, Endpoint as _,
};
use lookback_protocol::wire::export::{
    DescribeExportInput as _, DescribeExportOutput as _, ExportDescription as _,
    ExportSummary as _, ExportTableToPointInTimeInput as _, ExportTableToPointInTimeOutput as _,
    FilterSpecification as _, IncrementalExportSpecification as _, ListExportsInput as _,
    ListExportsOutput as _,
};
use lookback_protocol::wire::import::{
    CsvOptions as _, DescribeImportInput as _, DescribeImportOutput as _, ImportSummary as _,
    ImportTableDescription as _, ImportTableInput as _, ImportTableOutput as _,
    InputFormatOptions as _, ListImportsInput as _, ListImportsOutput as _, S3BucketSource as _,
    TableCreationParameters as _,
};
use lookback_protocol::wire::index::{
    CreateGlobalSecondaryIndexAction as _, DeleteGlobalSecondaryIndexAction as _,
    GlobalSecondaryIndex as _, GlobalSecondaryIndexDescription as _,
    GlobalSecondaryIndexUpdate as _, LocalSecondaryIndex as _, LocalSecondaryIndexDescription as _,
    Projection as _, UpdateGlobalSecondaryIndexAction as _,
};
use lookback_protocol::wire::item::{
    DeleteItemInput as _, DeleteItemOutput as _, GetItemInput as _, GetItemOutput as _,
    PutItemInput as _, PutItemOutput as _, UpdateItemInput as _, UpdateItemOutput as _,
};
use lookback_protocol::wire::legacy::{
    AttributeValueUpdate as _, Condition as _, ExpectedAttributeValue as _,
};
use lookback_protocol::wire::limits::{DescribeLimitsInput as _, DescribeLimitsOutput as _};
use lookback_protocol::wire::query::{
    QueryInput as _, QueryOutput as _, ScanInput as _, ScanOutput as _,
};
use lookback_protocol::wire::replica::{
    CreateGlobalTableWitnessGroupMemberAction as _, CreateReplicationGroupMemberAction as _,
    DeleteGlobalTableWitnessGroupMemberAction as _, DeleteReplicationGroupMemberAction as _,
    DisassociateReplicationGroupMemberAction as _, GlobalTableWitnessDescription as _,
    GlobalTableWitnessGroupUpdate as _, ReplicaDescription as _, ReplicaGlobalSecondaryIndex as _,
    ReplicaGlobalSecondaryIndexDescription as _, ReplicationGroupUpdate as _,
    UpdateReplicationGroupMemberAction as _,
};
use lookback_protocol::wire::restore::{
    RestoreSummary as _, RestoreTableFromBackupInput as _, RestoreTableFromBackupOutput as _,
    RestoreTableToPointInTimeInput as _, RestoreTableToPointInTimeOutput as _,
};
use lookback_protocol::wire::table::{
    ArchivalSummary as _, AttributeDefinition as _, BillingModeSummary as _, CreateTableInput as _,
    CreateTableOutput as _, DeleteTableInput as _, DeleteTableOutput as _, DescribeTableInput as _,
    DescribeTableOutput as _, KeySchemaElement as _, ListTablesInput as _, ListTablesOutput as _,
    SSEDescription as _, SSESpecification as _, StreamSpecification as _, TableClassSummary as _,
    TableDescription as _, UpdateTableInput as _, UpdateTableOutput as _,
};
use lookback_protocol::wire::tag::{
    ListTagsOfResourceInput as _, ListTagsOfResourceOutput as _, Tag as _, TagResourceInput as _,
    UntagResourceInput as _,
};
use lookback_protocol::wire::throughput::{
    GlobalSecondaryIndexWarmThroughputDescription as _, OnDemandThroughput as _,
    OnDemandThroughputOverride as _, ProvisionedThroughput as _,
    ProvisionedThroughputDescription as _, ProvisionedThroughputOverride as _,
    TableWarmThroughputDescription as _, WarmThroughput as _,
};
use lookback_protocol::wire::transaction::{
    ConditionCheck as _, Delete as _, Get as _, ItemResponse as _, Put as _, TransactGetItem as _,
    TransactGetItemsInput as _, TransactGetItemsOutput as _, TransactWriteItem as _,
    TransactWriteItemsInput as _, TransactWriteItemsOutput as _, Update as _,
};
use lookback_protocol::wire::ttl::{
    DescribeTimeToLiveInput as _, DescribeTimeToLiveOutput as _, TimeToLiveDescription as _,
    TimeToLiveSpecification as _, UpdateTimeToLiveInput as _, UpdateTimeToLiveOutput as _,
};
use lookback_protocol::wire::vector_index::{
    CreateVectorIndexAction as _, DeleteVectorIndexAction as _, SearchSchemaElement as _,
    VectorAttributeDefinition as _, VectorIndex as _, VectorIndexDescription as _,
    VectorIndexUpdate as _,
};
use lookback_protocol::wire::{
    AnswerItem as _, NoMembers as _, Operation as _, Request as _, Response as _, Timestamp as _,
    WireItem as _, WireValue as _, error_body as _, is_known_operation_name as _,
    item_from_wire as _, write_item as _,
};
use lookback_reference::{
    Answer as _, BAND_US as _, BODY_BYTES_MAX as _, BegunExport as _, Buckets as _,
    CONTENT_TYPE as _, Caller as _, Choices as _, DAY_US as _, DueExport as _, DueImport as _,
    END_US as _, Failure as _, MILLISECOND_US as _, Mode as _, SECOND_US as _, Service as _,
    Settings as _, Throttling as _, answer_headers as _, request_id as _,
};
use lookback_traffic::program::tree::ValueTree as _;
use lookback_traffic::program::{
    Body as _, FIRST_TABLE as _, Program as _, ProgramStep as _, Programs as _, Reading as _,
    SECOND_TABLE as _, Sapling as _, program as _,
};
use lookback_traffic::{
    COUNTER as _, Call as _, Client as _, Deed as _, DeedKind as _, Deeds as _, Family as _,
    GLOBAL_INDEX as _, GROUP as _, KeyType as _, LOCAL_INDEX as _, Mix as _, ORDER as _, Pace as _,
    Pause as _, Popularity as _, Profile as _, Projected as _, Sizes as _, Step as _,
    TableShape as _, Traffic as _, VALUE as _, Values as _, next_page as _,
};
