// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"fmt"
	"strings"
)

// Difference is a change between two schemas that makes them incompatible.
type Difference struct {
	Type string
	Path string
}

// Describe returns the message of Confluent Schema Registry. The names are those of the two
// schemas, such as "new" and "old".
func (d Difference) Describe(update, original string) string {
	text := fmt.Sprintf(descriptions[d.Type], d.Path)
	text = strings.Replace(strings.Replace(text, "{1}", update, 1), "{2}", original, 1)
	return fmt.Sprintf(`{errorType:"%s", description:"%s'}`, d.Type, text)
}

const (
	keywordMissing = "The keyword at path '%s' in the {1} schema is not present in the {2} schema"
	valueMore      = "The value at path '%s' in the {1} schema is more than its value in the {2} schema"
	valueLess      = "The value at path '%s' in the {1} schema is less than its value in the {2} schema"
	valueDiffers   = "The value at path '%s' is different between the {1} and {2} schema"
	fewerElements  = "An array or combined type at path '%s' has fewer elements in the {1} schema than the {2} schema"
	moreElements   = "An array or combined type at path '%s' has more elements in the {1} schema than the {2} schema"
	typeDiffers    = "A type at path '%s' is different between the {1} schema and the {2} schema"
	addedToOpen    = "The {1} schema has an open content model and has a property or item at path '%s' which is missing in the {2} schema"
	removedClosed  = "The {1} has a closed content model and is missing a property or item present at path '%s' in the {2} schema"
	removedPartial = "A property or item is missing in the {1} schema but present at path '%s' in the {2} schema and is not covered by its partially open content model"
	addedPartial   = "The {1} schema has a property or item at path '%s' which is missing in the {2} schema and is not covered by its partially open content model"
)

// descriptions are those of all incompatible changes; a change that is not listed is compatible.
var descriptions = map[string]string{
	"MAXIMUM_ADDED": keywordMissing, "MINIMUM_ADDED": keywordMissing,
	"EXCLUSIVE_MAXIMUM_ADDED": keywordMissing, "EXCLUSIVE_MINIMUM_ADDED": keywordMissing, "MULTIPLE_OF_ADDED": keywordMissing,
	"MAX_LENGTH_ADDED": keywordMissing, "MIN_LENGTH_ADDED": keywordMissing, "PATTERN_ADDED": keywordMissing,
	"REQUIRED_ATTRIBUTE_ADDED": keywordMissing, "MAX_PROPERTIES_ADDED": keywordMissing, "MIN_PROPERTIES_ADDED": keywordMissing,
	"DEPENDENCY_ARRAY_ADDED": keywordMissing, "DEPENDENCY_SCHEMA_ADDED": keywordMissing, "MAX_ITEMS_ADDED": keywordMissing,
	"MIN_ITEMS_ADDED": keywordMissing, "MAX_CONTAINS_ADDED": keywordMissing, "MIN_CONTAINS_ADDED": keywordMissing,
	"UNIQUE_ITEMS_ADDED": keywordMissing, "ADDITIONAL_ITEMS_REMOVED": keywordMissing, "ADDITIONAL_PROPERTIES_REMOVED": keywordMissing,
	"UNEVALUATED_PROPERTIES_REMOVED": keywordMissing, "UNEVALUATED_ITEMS_REMOVED": keywordMissing,

	"MIN_LENGTH_INCREASED": valueMore, "MINIMUM_INCREASED": valueMore, "EXCLUSIVE_MINIMUM_INCREASED": valueMore,
	"MIN_PROPERTIES_INCREASED": valueMore, "MULTIPLE_OF_EXPANDED": valueMore, "MIN_ITEMS_INCREASED": valueMore, "MIN_CONTAINS_INCREASED": valueMore,

	"MAX_LENGTH_DECREASED": valueLess, "MAXIMUM_DECREASED": valueLess, "MAX_ITEMS_DECREASED": valueLess,
	"MAX_CONTAINS_DECREASED": valueLess, "EXCLUSIVE_MAXIMUM_DECREASED": valueLess, "MAX_PROPERTIES_DECREASED": valueLess,

	"PATTERN_CHANGED": valueDiffers, "MULTIPLE_OF_CHANGED": valueDiffers, "DEPENDENCY_ARRAY_CHANGED": valueDiffers,

	"ADDITIONAL_ITEMS_NARROWED": fewerElements, "ENUM_ARRAY_NARROWED": fewerElements, "SUM_TYPE_NARROWED": fewerElements,
	"ADDITIONAL_PROPERTIES_NARROWED": fewerElements, "UNEVALUATED_PROPERTIES_NARROWED": fewerElements, "UNEVALUATED_ITEMS_NARROWED": fewerElements,

	"DEPENDENCY_ARRAY_EXTENDED": moreElements, "PRODUCT_TYPE_EXTENDED": moreElements, "NOT_TYPE_EXTENDED": moreElements,

	"TYPE_CHANGED": typeDiffers, "TYPE_NARROWED": typeDiffers, "COMBINED_TYPE_CHANGED": typeDiffers,
	"COMBINED_TYPE_SUBSCHEMAS_CHANGED": typeDiffers, "ENUM_ARRAY_CHANGED": typeDiffers,

	"REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL": addedToOpen, "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL": addedToOpen,
	"OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL": addedToOpen, "ITEM_ADDED_TO_OPEN_CONTENT_MODEL": addedToOpen,
	"REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL": "The {1} schema has an unopen content model and has a required property at path '%s' which is missing in the {2} schema",
	"PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL":      removedClosed, "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL": removedClosed,
	"PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL": removedPartial, "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL": removedPartial,
	"PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL": addedPartial, "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL": addedPartial,

	"SCHEMA_ADDED": "A schema was added at path '%s' in the {1} schema that the {2} schema does not have",
}
